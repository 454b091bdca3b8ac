import type { Source } from './inputs/binding.ts'
import type { Gap } from './routes.ts'
import type { TextKind } from './inputs/text-fields.ts'

/** The pace of a sensor is the longest of this many pauses. At most one pause a second counts, so that a burst is one. */
const PAUSES = 16
/** The pace of a sensor that has sent only once. */
export const FIRST_PACE_MS = 1_200_000
const MAX_GAPS = 16

/** What a signal has found out about its input. It is stored beside the settings. */
export interface Facts {
  source?: Source
  paceMs?: number
  /** The amplitude of the mains, against which a loss of voltage is measured. */
  usualAmplitude?: number
  /** The node was subscribed until this mesh time, or a little longer. */
  subscribedMs?: number
  /** Whether the broker then held messages while the node was away. */
  isHeld?: boolean
  gaps?: Gap[]
  /** What the texts of a series have turned out to be, by the hash of its name. */
  textKinds?: Record<string, TextKind>
  /** The first value of each field that may name a channel, by the hash of its place. */
  channels?: Record<string, string>
}

export class Learned {
  /** Settles when the facts that were noted are on disk, or could not be written. */
  saved: Promise<unknown> = Promise.resolve()
  #facts: Facts
  readonly #save: () => Promise<void>
  readonly #pausesMs: number[]
  #heardAt: number | undefined
  #countedAt = 0

  constructor(facts: Facts = {}, save: () => Promise<void> = async () => undefined) {
    this.#facts = facts
    this.#save = save
    this.#pausesMs = facts.paceMs === undefined || facts.paceMs === FIRST_PACE_MS ? [] : [facts.paceMs]
  }

  get facts(): Readonly<Facts> {
    return this.#facts
  }

  /** The longest recent pause between readings, or 0 before the first reading. */
  get paceMs(): number {
    return this.#pausesMs.length > 0 ? Math.max(...this.#pausesMs) : (this.#facts.paceMs ?? 0)
  }

  note(facts: Facts): void {
    this.#facts = { ...this.#facts, ...facts }
    // After a failed write, the facts hold until the node stops, and the next change writes them all.
    this.saved = this.#save().catch(() => undefined)
  }

  /** Gaps with one cause become one if they are less than a minute apart. */
  noteGap(gap: Gap): void {
    const gaps = [...(this.#facts.gaps ?? [])]
    const last = gaps.at(-1)
    if (last?.cause !== gap.cause || gap.fromMs > last.toMs + 60_000 || gap.toMs < last.fromMs - 60_000) gaps.push(gap)
    else {
      const messages = gap.messages === undefined ? {} : { messages: gap.messages + (last.messages ?? 0) }
      const [fromMs, toMs] = [Math.min(last.fromMs, gap.fromMs), Math.max(last.toMs, gap.toMs)]
      gaps[gaps.length - 1] = { ...gap, fromMs, toMs, ...messages }
    }
    this.note({ gaps: gaps.slice(-MAX_GAPS) })
  }

  /**
   * @param at - when readings arrived, in monotonic milliseconds
   * @param times - their own times in seconds, which can show the pace at the first arrival
   */
  heard(at: number, times: readonly number[]): void {
    const stepMs =
      this.#pausesMs.length > 0
        ? 0
        : times.reduce((most, time, k) => Math.max(most, 1000 * Math.abs(time - times[k - 1]!) || 0), 0)
    if (stepMs >= 1000) this.#pausesMs.push(Math.min(stepMs, FIRST_PACE_MS - 1))
    if (this.#heardAt === undefined) this.#countedAt = at
    else if (at - this.#countedAt >= 1000) {
      if (this.#pausesMs.push(at - this.#heardAt) > PAUSES) this.#pausesMs.shift()
      this.#countedAt = at
    }
    this.#heardAt = at
    const paceMs = this.#pausesMs.length > 0 ? Math.max(1000, Math.round(this.paceMs)) : FIRST_PACE_MS
    const ratio = paceMs / (this.#facts.paceMs ?? 0)
    if (ratio > 2 || ratio < 0.5) this.note({ paceMs })
  }
}
