import { encodeClock, UNKNOWN_CLOCK } from '../../../consensus/chain/clocks.ts'
import type { ClockOffset } from '../../base/host/mesh-time.ts'

const CYCLE_MS = 10_000
/** With a wider bound, a round says too little about the clock. */
const MAX_BOUND_MS = 250
const WINDOWS = { emissary: 2, master: 6 }
/** A step of mesh time leaves its followers without a useful bound for most of this time, and they are not at fault. */
const PATIENCE_MS = 60_000
/** After a step of mesh time, the other machines need a round to notice it, and the median follows them. */
const SETTLING_MS = 12_000
/** The median of machines that are gone holds for as long as the bound of the mesh clock would. */
const HOLDOVER_MS = 1_200_000
/** T_sync is told in hundredths, and keeps its value until it has moved this far from it. */
const MIN_MOVE = 0.0075

/** The two middle clocks, relative to mesh time. An odd number of machines has the same one twice. */
export type Median = readonly [low: number, high: number]

/** Computes the T_sync of this machine's clock from the rounds of the mesh clock. It has no clock and no I/O. */
export class ClockMeter {
  /** How far the clock was ahead of mesh time in the last round with a useful bound. */
  aheadMs: number | undefined
  /** How far it was ahead of what it is compared with. */
  offsetMs: number | undefined
  readonly #hasMaster: boolean
  #samples: number[] = []
  #hundredths: number | undefined
  #isTied = false
  /** The last round, if it is still to be sampled. */
  #round: ClockOffset | undefined
  #last: { meshOffsetMs: number; at: number } | undefined
  #steppedAt = -Infinity
  #median: { range: Median; at: number } | undefined

  constructor(hasMaster: boolean) {
    this.#hasMaster = hasMaster
  }

  /** The byte that stands for this clock in reports and votes. */
  get value(): number {
    return this.#hundredths === undefined ? UNKNOWN_CLOCK : encodeClock(this.#hundredths, this.#isTied)
  }

  /** Takes the result of a round. @param now - the monotonic clock */
  measure(round: ClockOffset, now: number): void {
    this.#round = undefined
    if (round.boundMs <= MAX_BOUND_MS) {
      const { aheadMs, meshOffsetMs } = round
      if (Math.abs(meshOffsetMs - (this.#last?.meshOffsetMs ?? meshOffsetMs)) > MAX_BOUND_MS) this.#steppedAt = now
      this.#last = { meshOffsetMs, at: now }
      this.aheadMs = aheadMs
      if (now - this.#steppedAt >= SETTLING_MS) this.#round = round
    } else if (now - (this.#last?.at ?? -Infinity) > PATIENCE_MS) {
      this.aheadMs = undefined
      this.#forget()
    }
  }

  /**
   * The sole validator calls this, because its own clock is mesh time.
   *
   * @param others - how far the other awake machines are ahead of mesh time
   * @returns undefined if there is nothing to compare with
   */
  findMedian(others: readonly number[], now: number): Median | undefined {
    if (this.aheadMs !== undefined && others.length > 0) {
      const all = [this.aheadMs, ...others].sort((a, b) => a - b)
      this.#median = { range: [all[(all.length - 1) >> 1]!, all[all.length >> 1]!], at: now }
    }
    const { range, at = -Infinity } = this.#median ?? {}
    return now - at <= HOLDOVER_MS && at >= this.#steppedAt ? range : undefined
  }

  /**
   * Adds the sample of the last round. If the two middle clocks differ, the farther one counts, so that two machines both
   * get the T of their difference.
   *
   * @param threshold - the least |T|² that is locked
   * @returns whether the sample is on the other side of the threshold than the one before
   */
  sample(median: Median | undefined, threshold: number): boolean {
    if (median === undefined) this.#forget()
    if (median === undefined || this.#round === undefined) return false
    const { aheadMs, boundMs } = this.#round
    const [near, far] = median.map((end) => aheadMs - end).sort((a, b) => Math.abs(a) - Math.abs(b)) as [number, number]
    const isLocked = (t: number): boolean => t * t >= threshold
    const [before, sample] = [this.#samples.at(-1), sampleOf(far, boundMs)]
    this.#round = undefined
    this.offsetMs = far
    this.#samples = [...this.#samples, sample].slice(-WINDOWS.master)
    const emissary = meanOf(this.#samples.slice(-WINDOWS.emissary))
    const t = this.#hasMaster ? (emissary + meanOf(this.#samples)) / 2 : emissary
    if (this.#hundredths === undefined || Math.abs(t - this.#hundredths / 100) >= MIN_MOVE)
      this.#hundredths = Math.round(100 * t)
    if (!isLocked(sample)) this.#isTied = isLocked(sampleOf(near, boundMs))
    else if (isLocked(this.#hundredths / 100)) this.#isTied = false
    return before !== undefined && isLocked(before) !== isLocked(sample)
  }

  #forget(): void {
    this.#samples = []
    this.#hundredths = this.offsetMs = undefined
  }
}

/** The phase never wraps, so a clock that is a whole cycle off is not in step. */
function sampleOf(offsetMs: number, boundMs: number): number {
  const turns = Math.max(0, Math.abs(offsetMs) - boundMs) / CYCLE_MS
  return turns >= 0.25 ? 0 : Math.cos(2 * Math.PI * turns)
}

function meanOf(samples: readonly number[]): number {
  return samples.reduce((sum, sample) => sum + sample, 0) / samples.length
}
