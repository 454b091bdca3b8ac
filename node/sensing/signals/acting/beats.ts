import { postponeShrink } from '../../../base/host/heap.ts'
import { phaseAt, wrapped, type Motion } from '../oscillators/motion.ts'

/** A faster rhythm gives only the beat that is nearest to each whole second. */
const MAX_BEAT_HZ = 10
/** Timers are this coarse. */
const EARLY_S = 0.0005
const LONGEST_WAIT_S = 1

export interface Rhythm {
  readonly motion: Motion
  /** The nominal frequency. */
  readonly rhythmHz: number
}

export interface BeatsInit {
  /** Mesh time in seconds. */
  nowS(): number
  /** Undefined while there is no phase to predict. */
  rhythm(): Rhythm | undefined
  onBeat(timeS: number): void
}

/** Predicts the beats from the phase, so that machines fire together without a message for each beat. */
export class Beats {
  readonly #init: BeatsInit
  #timer: NodeJS.Timeout | undefined
  /** No beat is given for an earlier time. */
  #earliestS: number

  constructor(init: BeatsInit) {
    this.#init = init
    this.#earliestS = init.nowS()
  }

  /** Gives the beat that is due, and waits for the next. The caller calls this whenever the rhythm has changed. */
  update(): void {
    this.stop()
    const [rhythm, nowS] = [this.#init.rhythm(), this.#init.nowS()]
    if (rhythm === undefined) return void (this.#earliestS = nowS)
    postponeShrink()
    const cycleS = rhythm.rhythmHz > MAX_BEAT_HZ ? 1 : 1 / rhythm.motion.hertz
    // Mesh time goes back when a wrong clock is corrected.
    if (this.#earliestS > nowS + cycleS) this.#earliestS = nowS
    // A correction of the phase must neither repeat a beat nor skip one that it has just passed.
    const beatS = nextBeat(rhythm, Math.max(this.#earliestS, nowS - cycleS / 4))
    const isDue = beatS - nowS <= EARLY_S
    if (isDue) this.#earliestS = beatS + cycleS / 2
    this.#timer = setTimeout(() => this.update(), 1000 * Math.min(LONGEST_WAIT_S, isDue ? 0 : beatS - nowS)).unref()
    if (isDue) this.#init.onBeat(beatS)
  }

  stop(): void {
    clearTimeout(this.#timer)
  }
}

export function nextBeat({ motion, rhythmHz }: Rhythm, fromS: number): number {
  if (rhythmHz <= MAX_BEAT_HZ) return fromS + ((1 - phaseAt(motion, fromS)) % 1) / motion.hertz
  const second = Math.ceil(fromS)
  return second - wrapped(phaseAt(motion, second)) / motion.hertz
}
