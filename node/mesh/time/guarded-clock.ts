import type { WallClock } from '../../base/host/wall-clock.ts'
import { UnconfirmedSpans, type UnconfirmedSpan } from './unconfirmed-spans.ts'

/** A clock that shows a time before this software existed was never set, so leaving that time is no jump. */
const EARLIEST_MS = Date.UTC(2026, 0, 1)
/** The clocks of a cell's members may differ by a minute, so a recorded time may be that far ahead. */
export const TOLERATED_AHEAD_MS = 120_000
/** While the machine's clock is behind, the counted time runs at this speed, so a small step back heals by itself. */
const YIELDING_SPEED = 0.9

export interface GuardedClockInit {
  /** The machine's clock, Unix milliseconds. */
  system: () => number
  /** Milliseconds from any origin; it never jumps. */
  monotonic: () => number
  /** The latest time that an earlier run trusted. */
  trustedMs: number | undefined
  /** 0 trusts every jump ahead. */
  maxJumpMs: number
  /** The unconfirmed spans of earlier runs. */
  unconfirmedSpans?: readonly UnconfirmedSpan[]
  /** Called when an unconfirmed span begins or ends. It must not read the clock before it returns. */
  onChange?: () => void
}

/**
 * Knows two times: that of the machine's clock, and one that it counts on from the last trusted time. The clock is unconfirmed
 * while the machine's clock is far ahead of the counted time, or behind it.
 */
export class GuardedClock implements Omit<WallClock, 'deadlines'> {
  /** `kairos chaos skew` adds this to `system`. It reaches no other time, so nothing is recorded or expires by it. */
  skewMs = 0
  readonly unconfirmedSpans: UnconfirmedSpans
  readonly #init: GuardedClockInit
  #system: number
  /** Only `trust` moves this time back. */
  #counted: number
  #readAt: number
  /** How far a time that was heard during this unconfirmed span is ahead of the monotonic clock. */
  #heardOffsetMs = -Infinity
  /** Whether another node's clock has reached the counted time during this unconfirmed span. */
  #isCountSupported = false

  constructor(init: GuardedClockInit) {
    this.#init = init
    this.#system = init.system()
    this.#counted = init.trustedMs ?? this.#system
    this.#readAt = init.monotonic()
    this.unconfirmedSpans = new UnconfirmedSpans(init.unconfirmedSpans)
  }

  readonly now = (): number => (this.#read() === 0 ? this.#system : Math.floor(this.#counted))

  readonly earliest = (): number => (this.#read() > 0 ? Math.floor(this.#counted) : this.#system)

  readonly latest = (): number => {
    this.#read()
    return Math.floor(Math.max(this.#system, this.#counted, this.#heardOffsetMs + this.#readAt))
  }

  /** A clock that has gone back may have been corrected, unless another node contradicts it. */
  readonly likeliest = (): number => (this.#isCountSupported ? this.now() : this.earliest())

  readonly cutoff = (periodMs: number): number => this.unconfirmedSpans.cutoff(this.earliest() - periodMs)

  readonly system = (): number => this.#init.system() + this.skewMs

  get isUnconfirmed(): boolean {
    return this.#read() !== 0
  }

  /** How far the machine's clock has jumped ahead of the trusted time, or 0. */
  get jumpMs(): number {
    return Math.max(0, this.#read())
  }

  /** How far the machine's clock is behind the trusted time, or 0 within the tolerance. */
  get behindMs(): number {
    return Math.max(0, -this.#read())
  }

  /** The latest time that was trusted, for the next run. */
  get trustedMs(): number {
    this.#read()
    return Math.floor(this.#counted)
  }

  /** Takes the machine's clock as right, whichever way it has jumped. */
  trust(): void {
    this.#read()
    this.#counted = this.#system
    this.unconfirmedSpans.forgetAfter(this.#system)
    this.#read()
  }

  /** Takes note of a time that the cell or the chain has recorded. It counts only if the machine's clock is behind it. */
  recall(recordedMs: number): void {
    this.#read()
    if (recordedMs - this.#system > TOLERATED_AHEAD_MS) this.#counted = Math.max(this.#counted, recordedMs)
  }

  /** Takes note of another node's time until the present unconfirmed span ends. Only a trusted node adds to the known times. */
  hear(timeMs: number, isTrusted: boolean): void {
    if (!this.isUnconfirmed) return
    this.#isCountSupported ||= timeMs > this.#counted - TOLERATED_AHEAD_MS / 2
    if (isTrusted) this.#heardOffsetMs = Math.max(this.#heardOffsetMs, timeMs - this.#readAt)
  }

  /** Brings both times up to date. @returns how far the machine's clock is ahead (or behind) while it is unconfirmed, and otherwise 0 */
  #read(): number {
    const { maxJumpMs, onChange } = this.#init
    const monotonic = this.#init.monotonic()
    const elapsedMs = monotonic - this.#readAt
    const leadMs = Math.max(0, this.#counted - this.#system)
    this.#counted += elapsedMs - Math.min(leadMs, (1 - YIELDING_SPEED) * elapsedMs)
    this.#readAt = monotonic
    this.#system = this.#init.system()
    const aheadMs = this.#system - Math.floor(this.#counted)
    const isUnconfirmed =
      this.#counted >= EARLIEST_MS && (aheadMs < -TOLERATED_AHEAD_MS || (maxJumpMs > 0 && aheadMs > maxJumpMs))
    if (!isUnconfirmed) this.#counted = Math.max(this.#counted, this.#system)
    if (isUnconfirmed !== this.unconfirmedSpans.isOpen) {
      if (isUnconfirmed) this.unconfirmedSpans.begin(Math.floor(this.#counted))
      else this.unconfirmedSpans.end(this.#system)
      this.#heardOffsetMs = -Infinity
      this.#isCountSupported = false
      onChange?.()
    }
    return isUnconfirmed ? aheadMs : 0
  }
}
