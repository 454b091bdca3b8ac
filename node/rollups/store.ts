import type { Slice } from '../host/idle.ts'
import type { Sublevel, Write } from '../storage/sublevel.ts'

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
}

/** `min`, `mean` and `max` are of |T|², and `t` is the mean phasor. */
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

  constructor(store: Sublevel, series: string) {
    this.#store = store
    this.#series = series
  }

  /** Each reading must be added only once. A minute that is stored already is merged with its new readings. */
  async add(readings: readonly Reading[], slice: Slice): Promise<void> {
    for (const [minute, some] of Map.groupBy(readings, ({ time }) => startOf('minute', time))) {
      const added = some.map(summaryOf).reduce(merged)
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

  async prune(now: number, slice: Slice): Promise<void> {
    for (const step of ['minute', 'hour'] as const) {
      const range = { gte: this.#key(step, 0), lt: this.#key(step, now - STEPS[step].keptMs), limit: PRUNED_AT_ONCE }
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
      yield { from: Number(Buffer.from(key).toString().split('/')[2]), ...decode(value) }
  }

  #key(step: Step, time: number): string {
    return `${this.#series}/${step}/${String(Math.max(0, Math.floor(time))).padStart(16, '0')}`
  }
}

function summaryOf({ t: [re, im] }: Reading): Summary {
  const power = re ** 2 + im ** 2
  return { count: 1, min: power, mean: power, max: power, t: [re, im] }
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
