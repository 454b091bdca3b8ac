import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { EventLog } from '../../../base/host/events.ts'
import { ERRORS } from '../../../base/host/errors.ts'
import { countingLog, type CountingLog } from '../../../base/telemetry/counting-log.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import type { Metrics } from '../../../base/telemetry/metrics.ts'

export interface Refusal {
  /** Absent when the peer was cut before it proved its key. */
  peerId?: string
  code: string
  /** Who refused: this node, or the other one. */
  side: 'local' | 'remote'
  message: string
}

/** How many peers' last refusals are kept, and for how long they are reported. */
const MAX_KEPT = 64
const NEWS_MS = 10 * 60_000
/** A failure of this node and a peer that needs an upgrade need the owner's attention, unlike a peer's fault. */
const WARNED = new Set(['E_ADMISSION_UNAVAILABLE', 'E_VERSION_UNSUPPORTED'])

/**
 * Counts refusals by code and reports them to watchers. Refusals of this node are also kept, so that its operator can
 * learn why no peer talks to it.
 */
export class Refusals {
  readonly #kept = new BoundedMap<string, Refusal & { at: number }>(MAX_KEPT)
  readonly #count: (refusal: Refusal) => void
  readonly #events: EventLog
  readonly #log: CountingLog
  /** The faults of strangers have their own count, so that they cannot crowd out a warning. */
  readonly #logFault: CountingLog

  constructor(init: { metrics: Metrics; events: EventLog; log: Log }) {
    const labels = ['code', 'side'] as const
    const total = init.metrics.counter('kairos_peers_refused_total', 'Connections refused, by code and side', labels)
    this.#count = ({ code, side }) => total.inc({ code: code in ERRORS ? code : 'other', side })
    this.#events = init.events
    this.#log = countingLog(init.log)
    this.#logFault = countingLog(init.log)
  }

  /** The cause stays out of the event, which other members can read in the journal. */
  add({ cause, ...refusal }: Refusal & { cause?: string }): void {
    this.#count(refusal)
    this.#events.publish('peer.refused', { ...refusal })
    if (refusal.side === 'local') return this.#logOwn(refusal, cause)
    this.#log(`${refusal.peerId} ${refusal.code}`, 'warn', 'a peer refused this node', { ...refusal })
    const key = refusal.peerId ?? ''
    this.#kept.renew(key, { ...refusal, at: performance.now() })
  }

  #logOwn({ peerId, code, message }: Refusal, reason = message): void {
    if (WARNED.has(code)) this.#log(code, 'warn', 'this node could not admit a peer', { peerId, code, reason })
    else this.#logFault(`${peerId} ${code}`, 'info', 'this node refused a peer', { peerId, code, reason })
  }

  /** Forgets a peer's earlier refusal once the peer is connected. */
  forget(peerId: string): void {
    this.#kept.delete(peerId)
  }

  /** What other nodes said when they refused this one, by default in the last ten minutes, newest last. */
  ofThisNode(withinMs = NEWS_MS): Refusal[] {
    const since = performance.now() - withinMs
    return [...this.#kept.values()].filter(({ at }) => at > since)
  }
}

declare module '../../../base/host/node-context.ts' {
  interface EarlyContext {
    refusals: Refusals
  }
}
