import { setTimeout as delay } from 'node:timers/promises'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { alerts } from '../watch/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { stable } from '../maintenance/index.ts'
import { faultOf, type Fault } from './faults.ts'
import type { ChaosRow, injectFault } from './routes.ts'

const RECOVERY_TIMEOUT_MS = 60_000
const LOOK_MS = 100
/** A row this often keeps proxies from closing the answer. */
const PROGRESS_MS = 15_000

type Params = ParamsOf<typeof injectFault>

/** One fault, from the safety check to the report. It does not depend on anybody reading its rows. */
export class Experiment {
  readonly fault: Fault
  /** Defined while the fault lasts. */
  until: string | undefined
  readonly #node: NodeContext
  readonly #params: Params
  readonly #cancelled = new AbortController()

  constructor(node: NodeContext, params: Params) {
    this.#node = node
    this.#params = params
    this.fault = faultOf(node, params.kind, params.byMs)
  }

  /** Ends the fault early. The recovery is still awaited and reported. */
  cancel(): void {
    this.#cancelled.abort()
  }

  /** @param stopped - aborts when the node stops */
  async run(tell: (row: ChaosRow) => void, stopped: AbortSignal): Promise<void> {
    const node = this.#node
    const { kind, allowPause } = this.#params
    const peer = node.membership.self.peerId
    const signal = anySignal([stopped, this.#cancelled.signal])
    const firedAlerts = await watchAlerts(node)
    const stability = await node.load(stable)
    const verdict = await stability.askToStop({ peer, allowPause, dryRun: false }, signal)
    if (!verdict.isStable)
      throw new CodedError(
        'E_NOT_STABLE',
        `a fault is not safe now: ${verdict.missing.map((one) => one.message).join('; ')}`,
        {
          hint: `${kairos(`stable --without ${verdict.without.name} --dry-run`)} must succeed first`,
        },
      )
    let recoverySeconds: number | null = null
    try {
      await this.#hold(tell, verdict.notes, signal)
      recoverySeconds = await this.#recovery(stopped)
    } finally {
      // A lease that cannot be given back now expires by itself.
      if (verdict.leaseUntil !== null && !stopped.aborted) await stability.release(peer).catch(() => undefined)
    }
    const report = { state: 'report' as const, recoverySeconds, alerts: firedAlerts() }
    node.events.publish('chaos', { kind, ...report })
    tell(report)
  }

  async #hold(tell: (row: ChaosRow) => void, notes: string[], signal: AbortSignal): Promise<void> {
    const { events, clock } = this.#node
    const { kind, forSeconds } = this.#params
    const begunAt = performance.now()
    const leftMs = (): number => begunAt + forSeconds * 1000 - performance.now()
    const until = new Date(clock.now() + forSeconds * 1000).toISOString()
    const begun = { state: 'begun' as const, fault: this.fault.text, until }
    events.publish('chaos', { kind, ...begun })
    const end = this.fault.begin()
    this.until = until
    try {
      tell({ ...begun, notes })
      while (leftMs() > 0 && !signal.aborted) {
        await delay(Math.min(PROGRESS_MS, Math.ceil(leftMs()) + 1), undefined, { signal }).catch(() => undefined)
        if (leftMs() > 1000 && !signal.aborted) tell({ state: 'lasting', secondsLeft: Math.round(leftMs() / 1000) })
      }
    } finally {
      end()
      this.until = undefined
    }
    const ended = { state: 'ended' as const, seconds: (performance.now() - begunAt) / 1000 }
    events.publish('chaos', { kind, ...ended })
    tell(ended)
  }

  /** @returns the seconds until the node is ready and has caught up with its cell and the chain */
  async #recovery(stopped: AbortSignal): Promise<number | null> {
    const { operations, cellState, chain, coherence } = this.#node
    const begunAt = performance.now()
    const isRecovered = async (): Promise<boolean> => {
      if (!operations.readiness().ready || (this.#params.kind === 'mute' && coherence.isStalled)) return false
      await cellState?.read()
      return chain.isCurrent
    }
    while (performance.now() - begunAt < RECOVERY_TIMEOUT_MS) {
      if (await isRecovered().catch(() => false)) return (performance.now() - begunAt) / 1000
      await delay(LOOK_MS, undefined, { signal: stopped })
    }
    return null
  }
}

/** @returns a function that lists the alerts that have fired since this call */
async function watchAlerts(node: NodeContext): Promise<() => string[]> {
  const watch = await node.load(alerts)
  const since = node.clock.now()
  return () => watch.firedSince(since).map(({ id, text }) => `${id}: ${text}`)
}
