import { kairos } from '../../../../protocols/shared/advice.ts'
import type { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { reasonOf, type Meaning, type Model } from './meaning.ts'
import type { Pace } from './pace.ts'
import type { Source, Work } from './sources/source.ts'
import type { Details, Entry, Segment } from './store/segment.ts'

const BATCH = 8
/** Vectors are saved after this many batches, so that a restart loses little. */
const BATCHES_PER_WRITE = 32
const RETRY_MS = 60_000

export interface Shared extends Omit<Work, 'signal' | 'slice'> {
  pace: Pace
  meaning: Meaning
  /** Only one batch is embedded at a time. */
  engine: Semaphore
}

interface Stage {
  begunAt: number
  ended: Promise<void>
}

function textOf({ item, texts }: Entry, slot: number): string {
  return item.passages > 0 ? texts[slot + 1]!.toString() : (JSON.parse(texts[0]!.toString()) as Details).label
}

/** Keeps the shelf of one source up to date: first its words, then its vectors. */
export class Indexer {
  readonly source: Source
  /** Why the last update failed. */
  failure: string | undefined
  /** Why the text could not be embedded. */
  unembeddable: { model: string; reason: string; at: number } | undefined
  readonly #shared: Shared
  readonly #stop = new AbortController()
  #running: Stage | undefined
  /** Ends when the words are indexed, which may be long before the vectors are. */
  #updating: Stage | undefined
  #endUpdating = (): void => {}

  constructor(source: Source, shared: Shared) {
    this.source = source
    this.#shared = shared
  }

  /** The work that is under way. */
  get stages(): Stage[] {
    return [this.#running, this.#updating].filter((stage) => stage !== undefined)
  }

  async look(occasion: 'timer' | 'search' | 'wait'): Promise<void> {
    const { unembeddable } = this
    if (occasion === 'wait' || performance.now() - (unembeddable?.at ?? 0) > RETRY_MS) this.unembeddable = undefined
    try {
      await this.source.shelf.open()
      await this.source.look(occasion, this.#stop.signal)
      if (!this.source.isDue() && this.#unembedded() === undefined) this.failure = undefined
    } catch (error) {
      this.failure = reasonOf(error)
    }
  }

  /** Starts the work that is due. */
  wake(): void {
    const isDue = this.source.isDue()
    if (this.#stop.signal.aborted || (!isDue && this.#unembedded() === undefined)) return
    const begunAt = performance.now()
    if (isDue && this.#updating === undefined) {
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#updating = { begunAt, ended: promise }
      this.#endUpdating = () => {
        this.#updating = undefined
        resolve()
      }
    }
    this.#running ??= { begunAt, ended: this.#run() }
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#running?.ended
  }

  /** The model for which this shelf can get vectors. */
  get model(): Model | undefined {
    const { model } = this.#shared.meaning
    return this.source.embedding === 'nowhere' || model?.id === this.unembeddable?.model ? undefined : model
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop
    const work = { ...this.#shared, signal, slice: this.#shared.pace.sliceOf(signal) }
    try {
      await this.source.shelf.open()
      for (;;) {
        await work.slice()
        if (this.source.isDue()) await this.source.update(work)
        else {
          this.#endUpdating()
          const segment = this.#unembedded()
          if (segment === undefined) break
          await this.#embed(segment, this.model!, work)
        }
      }
      this.failure = undefined
    } catch (error) {
      if (!signal.aborted) this.failure = reasonOf(error)
    }
    this.#endUpdating()
    this.#running = undefined
  }

  #unembedded(): Segment | undefined {
    const { model } = this
    const isLacking = ({ layout, slots }: Segment): boolean => layout.model !== model?.id || layout.embedded < slots
    return model && this.source.shelf.segments.values().find(isLacking)
  }

  async #embed(segment: Segment, model: Model, { signal, slice }: Work): Promise<void> {
    const { meaning, engine, pace } = this.#shared
    const isLocal = this.source.embedding === 'here'
    const fill = async (entries: Entry[]): Promise<void> => {
      const missing = entries.flatMap((entry) =>
        entry.vectors.flatMap((vector, slot) => (vector ? [] : [{ entry, slot }])),
      )
      for (let at = 0; at < Math.min(missing.length, BATCH * BATCHES_PER_WRITE); at += BATCH) {
        const batch = missing.slice(at, at + BATCH)
        const texts = batch.map(({ entry, slot }) => textOf(entry, slot))
        await engine.run(async () => {
          const begunAt = performance.now()
          const vectors = await meaning.vectors(model, texts, isLocal, signal)
          const stride = entries.flatMap((entry) => entry.vectors).find(Boolean)?.length ?? vectors[0]!.length
          if (vectors.some(({ length }) => length !== stride))
            throw new Error(`the size of ${model.name}’s vectors has changed; run ${kairos('search --delete-index')}`)
          for (const [index, { entry, slot }] of batch.entries()) entry.vectors[slot] = vectors[index]
          await pace.rest(performance.now() - begunAt, signal)
        }, signal)
        await slice()
        if (this.source.isDue() || meaning.model?.id !== model.id) return
      }
    }
    await this.source.shelf.embed(segment, model.id, (entries) =>
      fill(entries).then(
        () => true,
        (error: unknown) => {
          signal.throwIfAborted()
          this.unembeddable = { model: model.id, reason: reasonOf(error), at: performance.now() }
          return false
        },
      ),
    )
  }
}
