import type { Clock } from '../../../../consensus/bft/index.ts'

/** Gossip follows at least this often, for the nodes that do not vote. */
const GOSSIP_MS = 1000

export interface SummarySenderInit {
  clock: Clock
  /** @returns whether the summary went to everybody who needs it for the next epoch */
  sendDirectly: (envelope: Uint8Array) => boolean
  gossip: (envelope: Uint8Array) => void
}

/** Gossips a cell's summaries. While they reach the validators directly, it gossips only the newest one each second. */
export class SummarySender {
  readonly #init: SummarySenderInit
  #gossipedAt = -Infinity
  #waiting: { envelope: Uint8Array; cancel: () => void } | undefined

  constructor(init: SummarySenderInit) {
    this.#init = init
  }

  /** @param periodMs - the period of the summary, by which receivers judge whether the cell is alive */
  send(envelope: Uint8Array, periodMs: number): void {
    const { clock, sendDirectly } = this.#init
    const waitMs = this.#gossipedAt + Math.min(GOSSIP_MS, periodMs) - clock.now()
    if (waitMs <= 0 || !sendDirectly(envelope)) return this.#gossip(envelope)
    const cancel = this.#waiting?.cancel ?? clock.after(waitMs, () => this.#gossip(this.#waiting!.envelope))
    this.#waiting = { envelope, cancel }
  }

  stop(): void {
    this.#waiting?.cancel()
    this.#waiting = undefined
  }

  #gossip(envelope: Uint8Array): void {
    this.stop()
    this.#gossipedAt = this.#init.clock.now()
    this.#init.gossip(envelope)
  }
}
