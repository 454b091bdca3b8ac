import {
  inner,
  magnitude,
  ZERO,
  type Complex,
  syncGreatestAngle,
  type Sample,
  type TransducerState,
} from '../phase/index.ts'
import type { LockStatus } from './schemas.ts'

/** The frequency is measured over this many time constants of the quick transducer. */
const FREQUENCY_TAUS = 10
/** Successive samples of a rhythm turn by about the same angle. Those of noise stay far below this mean length. */
const LEAST_REGULARITY = 0.75
const LEAST_TURNS = 4

/**
 * Tells why a node's transducers are not phase-locked (docs/internals/coherence.md, "Why a signal is not phase-locked"). It only
 * watches them, and changes no value.
 */
export class LockStatusWatch {
  #last: Sample | undefined
  /** Leaky sums of the turn from one sample to the next, less the oscillator's turn. */
  readonly #turn = { re: 0, im: 0, seconds: 0, weight: 0 }
  /** When the quick transducer was last phase-locked, or had its first sample. */
  #lockedAt: number | undefined
  /** The direction of the quick transducer, and since when it has stayed near it. */
  #anchor: { t: Complex; since: number } | undefined
  /** When that direction first moved on, and until when the signal counts as drifting. */
  #drift: { since: number; until: number } | undefined

  /** @param transducers - their states after `batch`, the quickest first */
  note(batch: readonly Sample[], transducers: readonly TransducerState[], isCollapsed: boolean): void {
    const [quick, slow] = [transducers[0]!, transducers.at(-1)!]
    const { omega, tau = 1, latch } = quick.params
    for (const sample of batch) this.#measure(sample, omega, FREQUENCY_TAUS * tau)
    const { time, t } = quick
    this.#lockedAt = quick.collapsed ? time : (this.#lockedAt ?? time)
    if (isCollapsed) [this.#anchor, this.#drift] = [undefined, undefined]
    if (isCollapsed || !quick.collapsed) return
    const anchor = (this.#anchor ??= { t, since: time })
    const turn = inner(anchor.t, t)
    if (Math.abs(Math.atan2(turn.im, turn.re)) <= syncGreatestAngle(latch.threshold)) return
    this.#anchor = { t, since: time }
    // One move may be a step of the phase. A drift moves on again, sooner than the slow transducer can follow.
    const [stayedS, slowTau] = [time - anchor.since, slow.params.tau ?? 1]
    if (this.#drift === undefined || stayedS > 2 * slowTau) this.#drift = { since: time, until: time }
    else this.#drift.until = time + Math.max(4 * stayedS, Math.min(time - this.#drift.since, slowTau / 4))
  }

  /** `leftS` is in seconds of the signal's own time. */
  standing(transducers: readonly TransducerState[], isCollapsed: boolean): LockStatus {
    const [quick, slow] = [transducers[0]!, transducers.at(-1)!]
    const { omega, tau = 1, tauMax = 1, latch, reference } = quick.params
    const { re, im, seconds, weight } = this.#turn
    // The phases of a keyed signal are random by design.
    const isMeasured = reference === undefined && weight >= LEAST_TURNS
    const isRegular = !isMeasured || Math.hypot(re, im) >= LEAST_REGULARITY * weight
    const offset = isMeasured && isRegular ? (Math.atan2(im, re) * weight) / seconds : undefined
    const frequencyHz = offset === undefined ? null : (omega + offset) / (2 * Math.PI)
    const of = (state: LockStatus['state'], leftS: number | null = null): LockStatus => ({ state, leftS, frequencyHz })
    if (isCollapsed) return of('collapsed')
    if (!isRegular) return of('unsteady')
    const outruns = (windowS: number): boolean => Math.abs(offset ?? 0) * windowS > Math.sqrt(1 / latch.threshold - 1)
    // A drift that has ended, such as that of a clock that was being corrected, no longer shows in the frequency.
    const drifts = quick.time < (this.#drift?.until ?? -Infinity) && (!isMeasured || outruns(slow.params.tau ?? 1))
    if (drifts || (!quick.collapsed && outruns(tau))) return of('off-rhythm')
    const isOverdue =
      quick.time - (this.#lockedAt ?? quick.time) > 2 * tauMax ||
      quick.time - (this.#anchor?.since ?? quick.time) > 2 * (slow.params.tauMax ?? 1)
    return isOverdue ? of('unsteady') : of('warming', secondsToCollapse(quick, slow))
  }

  #measure(sample: Sample, omega: number, tau: number): void {
    const last = this.#last
    if (last !== undefined && !(sample.time > last.time)) return
    this.#last = sample
    if (last === undefined) return
    const seconds = sample.time - last.time
    const { re, im } = last.valid && sample.valid ? inner(last, sample) : ZERO
    const [decay, cos, sin] = [Math.exp(-seconds / tau), Math.cos(omega * seconds), Math.sin(omega * seconds)]
    const turn = this.#turn
    turn.re = decay * turn.re + (re * cos + im * sin || 0)
    turn.im = decay * turn.im + (im * cos - re * sin || 0)
    turn.seconds = decay * turn.seconds + seconds
    turn.weight = decay * turn.weight + 1
  }
}

/** The time that the mean of both transducers needs if a perfect signal continues in the quick one's direction. */
function secondsToCollapse(quick: TransducerState, slow: TransducerState): number {
  const length = magnitude(quick.t)
  const along = length === 0 ? 0 : inner(quick.t, slow.t).re / length
  const [quickTau, slowTau] = [quick.params.tau ?? 1, slow.params.tau ?? 1]
  const lacking = (s: number): number => (1 - length) * Math.exp(-s / quickTau) + (1 - along) * Math.exp(-s / slowTau)
  const allowed = 2 * (1 - Math.sqrt(quick.params.latch.threshold))
  let [low, high] = [0, 2 * Math.max(quick.params.tauMax ?? 1, slow.params.tauMax ?? 1)]
  for (let round = 0; round < 24; round++) {
    const middle = (low + high) / 2
    if (lacking(middle) > allowed) low = middle
    else high = middle
  }
  return high
}
