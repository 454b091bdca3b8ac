import { z } from 'zod'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import type { Engine } from './engine.ts'
import type { SavedState } from './saved-state.ts'
import type { Sample } from '../phase/index.ts'

/** Samples whose times are this near to the time of day, or nearer than two steps, are dated by a clock. */
const DATED_WITHIN_S = 3600

const sums = z.object({ re: z.number(), im: z.number(), weight: z.number(), squares: z.number(), count: z.int() })
const schema = z.object({
  v: z.literal(1),
  /** Describes the signal. The state of another signal is not used. */
  signal: z.string(),
  /** The time of the last sample, on the signal's clock. */
  sampleS: z.number(),
  /** The time of day at which that sample arrived. */
  arrivedS: z.number(),
  emissary: sums.optional(),
  master: sums.optional(),
})
type Saved = z.output<typeof schema>
const codec = defineCodec<Saved>('state of the transducers', 4096, schema)

/** Lets the transducers go on from their last state after a restart (docs/internals/coherence.md, "After a restart"). */
export class Resumption {
  readonly #file: SavedState
  readonly #nowMs: () => number
  /** The state of the last run, until a sample has shown whether it applies. */
  #saved: Saved | undefined

  constructor(file: SavedState, nowMs: () => number) {
    this.#file = file
    this.#nowMs = nowMs
  }

  async load(): Promise<void> {
    const bytes = await this.#file.read()
    try {
      this.#saved = bytes && codec.decode(bytes)
    } catch {
      // A later release has written it, so the transducers start from zero.
    }
  }

  /**
   * Gives the engine its saved state if this batch continues the saved signal. The first new sample then decays the
   * state by the pause, as after any gap.
   *
   * @returns the samples that the last run has not counted
   */
  resume(engine: Engine, signal: string, stepS: number, batch: readonly Sample[]): readonly Sample[] {
    const saved = this.#saved
    if (saved === undefined || batch.length === 0) return batch
    const { sampleS, arrivedS } = saved
    const pauseS = this.#nowMs() / 1000 - arrivedS
    const isDated = Math.abs(sampleS - arrivedS) <= Math.max(DATED_WITHIN_S, 2 * stepS)
    const applies = saved.signal === signal && pauseS >= 0 && (isDated || batch[0]!.time > sampleS)
    // A broker may deliver readings again. They are not news, and a signal whose clock went back is another signal.
    const isRepeat = applies && batch.at(-1)!.time <= sampleS
    if (isRepeat && batch[0]!.time > sampleS - Math.max(DATED_WITHIN_S, 2 * stepS)) return []
    this.#saved = undefined
    if (!applies || isRepeat) return batch
    engine.resume(saved, isDated ? sampleS : Math.min(sampleS, batch[0]!.time - pauseS))
    return batch.filter(({ time }) => time > sampleS)
  }

  /** Saves the engine's state soon, after it has taken samples. */
  note(engine: Engine, signal: string): void {
    const arrivedS = this.#nowMs() / 1000
    this.#file.changed(() => {
      const state = engine.save()
      return state && codec.encode({ v: 1, signal, arrivedS, ...state })
    })
  }

  forget(): void {
    this.#saved = undefined
    this.#file.changed(() => undefined)
  }

  flush(): Promise<void> {
    return this.#file.flush()
  }
}
