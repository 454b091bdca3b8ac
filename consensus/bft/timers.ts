import type { Timeout } from '../../wasm/bft/types.ts'
import type { BftOptions, Clock, Pace } from './ports.ts'

/** Allows one wait at a time, and lets the caller end it early. */
export class InterruptibleTimer {
  readonly #clock: Clock
  #end = () => {}

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @param ms - undefined waits until {@link InterruptibleTimer.end} */
  async wait(ms: number | undefined): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const cancel = ms === undefined ? () => {} : this.#clock.after(ms, resolve)
    this.#end = () => {
      cancel()
      resolve()
    }
    await promise
  }

  end(): void {
    this.#end()
  }
}

/** An idle validator checks for new work at this interval, or every `epochMs` if that is longer. */
const IDLE_LOOK_MS = 50

/**
 * The time that a decision took counts towards the pause after it, so that slow links do not stretch the interval. Three
 * quarters of the pause always remain for the next reports.
 */
export function creditMs({ epochMs }: Pace, tookMs: number): number {
  return Math.min(tookMs, epochMs / 4)
}

/**
 * @param now - the checks fall on multiples of their interval, when the node's other timers are due too
 * @returns the time in ms until the next height begins or the next check is due; 0 to begin now
 */
export function untilBegin({ epochMs, idleEpochMs }: Pace, waitedMs: number, isBusy: boolean, now: number): number {
  const wholeMs = isBusy ? epochMs : Math.max(epochMs, idleEpochMs)
  if (waitedMs >= wholeMs) return 0
  if (waitedMs < epochMs) return epochMs - waitedMs
  const lookMs = Math.max(epochMs, IDLE_LOOK_MS)
  return Math.min(lookMs - (now % lookMs), wholeMs - waitedMs)
}

/** A height begins at most this much later than its pace allows while the application is incomplete. */
const COMPLETION_MS = 2000

/** @returns the time in ms that an incomplete application is still awaited; it ends the wait through `look` */
export function untilComplete({ epochMs }: Pace, waitedMs: number): number {
  return Math.max(0, epochMs + COMPLETION_MS - waitedMs)
}

/** The engine's timers of one height. */
export class Timeouts {
  readonly #clock: Clock
  readonly #options: BftOptions
  readonly #fire: (timeout: Timeout) => void
  readonly #cancels = new Map<string, () => void>()

  constructor(clock: Clock, options: BftOptions, fire: (timeout: Timeout) => void) {
    this.#clock = clock
    this.#options = options
    this.#fire = fire
  }

  /** Replaces a timer of the same kind and round. */
  set(timeout: Timeout): void {
    const key = `${timeout.kind}/${timeout.round}`
    this.#cancels.get(key)?.()
    const run = () => {
      this.#cancels.delete(key)
      this.#fire(timeout)
    }
    this.#cancels.set(key, this.#clock.after(durationOf(timeout, this.#options), run))
  }

  cancelAll(): void {
    for (const cancel of this.#cancels.values()) cancel()
    this.#cancels.clear()
  }
}

/** Timeouts grow with each round, so that eventually all messages arrive in time (arXiv 1807.04938 §3). */
function durationOf({ kind, round }: Timeout, options: BftOptions): number {
  if (kind === 'rebroadcast') return options.rebroadcastMs
  if (kind === 'propose') return options.proposeMs + options.proposeStepMs * round
  return options.voteMs + options.voteStepMs * round
}
