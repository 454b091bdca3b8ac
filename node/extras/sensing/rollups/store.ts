import type { Slice } from '../../../base/host/idle.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'

const DAY_MS = 86_400_000
const STEPS = {
  minute: { ms: 60_000, keptMs: 30 * DAY_MS },
  hour: { ms: 3_600_000, keptMs: 731 * DAY_MS },
} as const
type Step = keyof typeof STEPS
const PRUNED_AT_ONCE = 256

interface Reading {
  time: number
  t: readonly [re: number, im: number]
  /** The default is |T|². */
  value?: number
  /** The least and the greatest of the readings, if the value is their mean. */
  range?: readonly [number, number]
}

/** `min`, `mean` and `max` are of the values, and `t` is the mean phasor. */
interface Summary {
  count: number
  min: number
  mean: number
  max: number
  t: [re: number, im: number]
}

const startOf = (step: Step, time: number): number => time - (time % STEPS[step].ms)

/** The summaries of one series. */
export class Rollups {
  readonly #store: Sublevel
  readonly #series: string
  #unsaved = new Map<number, Summary>()

  constructor(store: Sublevel, series: string) {
    this.#store = store
    this.#series = series
  }

  /** Keeps a reading in memory until `save`. Each reading must be taken only once. */
  take(reading: Reading): void {
    const minute = startOf('minute', reading.time)
    const [before, added] = [this.#unsaved.get(minute), summaryOf(reading)]
    this.#unsaved.set(minute, before === undefined ? added : merged(before, added))
  }

  /** A minute that is stored already is merged with its new readings. */
  async save(slice: Slice): Promise<void> {
    const unsaved = this.#unsaved
    this.#unsaved = new Map()
    for (const [minute, added] of unsaved) {
      const writes = (['minute', 'hour'] as const).map(async (step) => {
        const key = this.#key(step, startOf(step, minute))
        const stored = await this.#store.get(key)
        return {
          type: 'put' as const,
          key,
          value: encode(stored === undefined ? added : merged(decode(stored), added)),
        }
      })
      await this.#store.batch(await Promise.all(writes), { sync: false })
      // A stop must not interrupt this, or the rest of the readings would be lost.
      await slice().catch(() => undefined)
    }
  }

  async prune(cutoff: (periodMs: number) => number, slice: Slice): Promise<void> {
    for (const step of ['minute', 'hour'] as const) {
      const range = {
        gte: this.#key(step, 0),
        lt: this.#key(step, Math.max(0, cutoff(STEPS[step].keptMs))),
        limit: PRUNED_AT_ONCE,
      }
      for (let count = PRUNED_AT_ONCE; count === PRUNED_AT_ONCE; await slice()) {
        const removals: Write[] = []
        for await (const key of this.#store.keys(range)) removals.push({ type: 'del', key })
        await this.#store.batch(removals, { sync: false })
        count = removals.length
      }
    }
  }

  async *list(step: Step, from: number, to: number): AsyncGenerator<Summary & { from: number }> {
    const range = { gte: this.#key(step, startOf(step, from)), lt: this.#key(step, to) }
    for await (const [key, value] of this.#store.entries(range))
      yield { from: Number(Buffer.from(key).toString().split('/').at(-1)), ...decode(value) }
  }

  #key(step: Step, time: number): string {
    return `${this.#series}/${step}/${String(Math.max(0, Math.floor(time))).padStart(16, '0')}`
  }
}

/** The summaries of this node's signals, also of those that have been removed. */
export class SignalRollups {
  readonly #store: Sublevel
  readonly all = new Map<string, Rollups>()

  constructor(store: Sublevel) {
    this.#store = store
  }

  /** Finds the stored signals by skipping from one name to the next. */
  async open(): Promise<void> {
    for (
      let name = await this.#nameAfter('signal/');
      name !== undefined;
      name = await this.#nameAfter(`signal/${name}/~`)
    )
      this.of(name)
  }

  async #nameAfter(gt: string): Promise<string | undefined> {
    for await (const key of this.#store.keys({ gt, lt: 'signal0', limit: 1 }))
      return Buffer.from(key).toString().split('/')[1]
    return undefined
  }

  of(name: string): Rollups {
    return this.all.getOrInsertComputed(name, () => new Rollups(this.#store, `signal/${name}`))
  }
}

function summaryOf({ t: [re, im], value = re ** 2 + im ** 2, range: [min, max] = [value, value] }: Reading): Summary {
  return { count: 1, min, mean: value, max, t: [re, im] }
}

function merged(a: Summary, b: Summary): Summary {
  const count = a.count + b.count
  const mean = (x: number, y: number): number => (x * a.count + y * b.count) / count
  const t: Summary['t'] = [mean(a.t[0], b.t[0]), mean(a.t[1], b.t[1])]
  return { count, min: Math.min(a.min, b.min), mean: mean(a.mean, b.mean), max: Math.max(a.max, b.max), t }
}

function encode({ count, min, mean, max, t }: Summary): Uint8Array {
  const bytes = Buffer.alloc(48)
  for (const [at, value] of [count, min, mean, max, ...t].entries()) bytes.writeDoubleLE(value, 8 * at)
  return bytes
}

function decode(stored: Uint8Array): Summary {
  const at = (index: number): number => Buffer.from(stored).readDoubleLE(8 * index)
  return { count: at(0), min: at(1), mean: at(2), max: at(3), t: [at(4), at(5)] }
}
