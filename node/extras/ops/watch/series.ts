import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { lookAt, slug } from './tracker.ts'
import { EPISODE_GAP } from './detector.ts'
import type { SeriesRow } from './routes.ts'
import { createWatch, isLearning, observe, type Watch } from './surprises.ts'
import type { Condition, SeriesHistory } from './types.ts'

export const MAX_SERIES = 256
export const SIGNAL_PREFIX = 'signal/'
/** Means are stored in chunks of this many steps, and this many chunks are kept: 30 days of five-minute means. */
const CHUNK = 96
const KEPT_CHUNKS = 90
/** What the detector has learned is stored after this many readings, and at each episode. */
const SAVE_EVERY = 12
/** Storing one mean rewrites its whole chunk, so this many are stored together. A crash leaves a gap in their place. */
const MEANS_AT_ONCE = 4
/** A step ends this long after its time, because slots of peers arrive late. */
const GRACE_MS = 5000
const SPECIAL = new Set(['coherence', 'own-coherence', 'disk', 'filesystem'])

interface Stored {
  stepMs: number
  /** The number of the last step that has ended. Step n begins n steps after 1970. */
  last: number
  watch: Watch
  /** Until when the current episode is an alert, if no further reading arrives. */
  untilMs: number
}

interface Series extends Stored {
  open?: { step: number; sum: number; count: number } | undefined
  /** The means that are not stored yet. */
  unsaved: [step: number, mean: number][]
  savedCount: number
}

export interface SeriesInit {
  store: Sublevel
  stepMs: number
  budget: number
  now(): number
  onOverBudget(id: string, text: string): void
}

/** The means of all watched series, and the detector on each. Signals are named `signal/NAME` and `signal/NAME@SITE`. */
export class SeriesSet {
  readonly #init: SeriesInit
  readonly #all = new Map<string, Series>()
  readonly #removed = new Set<string>()
  /** How many of the series are signals, and how many sites each signal has. */
  #signals = 0
  readonly #sites = new Map<string, number>()
  readonly #saving = new Semaphore(1)

  constructor(init: SeriesInit) {
    this.#init = init
  }

  async open(): Promise<void> {
    for await (const [key, value] of this.#init.store.entries({ gt: 'watch/', lt: 'watch0' })) {
      const stored = JSON.parse(Buffer.from(value).toString()) as Stored
      const name = Buffer.from(key).toString().slice('watch/'.length)
      this.#insert(name, { ...stored, unsaved: [], savedCount: stored.watch.count })
    }
  }

  /** Adds a reading to the mean of its step. A value that is not finite, or that comes too late, is a gap. */
  add(name: string, timeMs: number, value: number, stepMs = this.#init.stepMs): void {
    if (!Number.isFinite(value)) return
    if ((this.#all.get(name)?.stepMs ?? stepMs) !== stepMs) this.#remove(name)
    const series = this.#all.get(name) ?? this.#create(name, stepMs)
    if (series === undefined) return
    const step = Math.floor(timeMs / stepMs)
    if (step <= series.last || step < (series.open?.step ?? step)) return
    if (step !== series.open?.step) this.#close(name, series)
    const open = (series.open ??= { step, sum: 0, count: 0 })
    open.sum += value
    open.count += 1
  }

  /** Ends the steps whose time is over, and returns the surprises that are within the budget. */
  look(): Condition[] {
    const nowMs = this.#init.now()
    const conditions: Condition[] = []
    for (const [name, series] of this.#all) {
      const { open, stepMs } = series
      if (open !== undefined && nowMs > (open.step + 1) * stepMs + GRACE_MS) this.#close(name, series)
      if (open === undefined && nowMs > (series.last + CHUNK * KEPT_CHUNKS) * stepMs) this.#remove(name)
      const { episode } = series.watch
      if (episode?.isSent !== true || nowMs > series.untilMs) continue
      const scope = name.startsWith(SIGNAL_PREFIX) ? 'cell' : 'node'
      const [text, action] = [`${shown(name)}: ${episode.text}`, lookAt('forecast', shown(name))]
      conditions.push({ id: idOf(name), text, action, severity: 'warning', scope, forMs: 0, causes: causesOf(name) })
    }
    return conditions
  }

  rows(): (SeriesRow & { isScored: boolean })[] {
    return [...this.#all].map(([name, { stepMs, watch }]) => ({
      name: shown(name),
      stepS: stepMs / 1000,
      readings: watch.count,
      isLearning: !SPECIAL.has(name) && isLearning(watch),
      isScored: !SPECIAL.has(name),
    }))
  }

  /** The names of the series that a user may mean: a metric, or a signal here and at other sites. */
  named(given: string): string[] {
    const names = [...this.#all.keys()].toSorted()
    const signal = given.startsWith(SIGNAL_PREFIX) ? given : SIGNAL_PREFIX + given
    return [
      ...names.filter((name) => name === given && name !== signal),
      ...names.filter((name) => name === signal || name.startsWith(`${signal}@`)),
    ]
  }

  relearn(given: string): void {
    for (const name of this.named(given))
      Object.assign(this.#all.get(name)!, { watch: createWatch(), savedCount: -Infinity })
  }

  async history(name: string): Promise<SeriesHistory | undefined> {
    await this.#saving.run(() => this.#write(false, name))
    const series = this.#all.get(name)
    if (series === undefined) return undefined
    const { stepMs, last } = series
    const end = Math.max(last + 1, Math.floor((this.#init.now() - GRACE_MS) / stepMs) - 1)
    const from = Math.max(0, Math.floor(end / CHUNK) - KEPT_CHUNKS)
    const values: number[] = Array.from({ length: end - from * CHUNK }, () => NaN)
    const range = { gte: chunkKey(name, from), lte: chunkKey(name, Math.floor(end / CHUNK)) }
    for await (const [key, bytes] of this.#init.store.entries(range)) {
      const offset = (Number(Buffer.from(key).toString().slice(-12)) - from) * CHUNK
      for (const [at, mean] of meansOf(bytes).entries()) if (offset + at < values.length) values[offset + at] = mean
    }
    const first = values.findIndex(Number.isFinite)
    return { name: shown(name), stepMs, endMs: end * stepMs, values: first < 0 ? [] : values.slice(first) }
  }

  /** @param isLast - also stores the series that have changed only a little since they were stored */
  save(isLast = false): Promise<void> {
    return this.#saving.run(() => this.#write(isLast))
  }

  /** @param read - a series whose means are about to be read from the store */
  async #write(isLast: boolean, read?: string): Promise<void> {
    const { store } = this.#init
    for (const name of this.#removed) {
      this.#removed.delete(name)
      await store.batch([{ type: 'del', key: `watch/${name}` }, ...(await this.#deletions(name, Infinity))], {
        sync: false,
      })
    }
    for (const [name, series] of this.#all) {
      const { stepMs, last, watch, untilMs } = series
      const unsavedCount = watch.count - series.savedCount
      const isDue = unsavedCount >= SAVE_EVERY || (isLast && unsavedCount > 0)
      if (series.unsaved.length < (isLast || name === read ? 1 : MEANS_AT_ONCE) && !isDue) continue
      const writes: Write[] = []
      if (isDue) {
        writes.push({
          type: 'put',
          key: `watch/${name}`,
          value: Buffer.from(JSON.stringify({ stepMs, last, watch, untilMs })),
        })
        series.savedCount = watch.count
      }
      for (const [chunk, steps] of Map.groupBy(series.unsaved.splice(0), ([step]) => Math.floor(step / CHUNK))) {
        const before = await store.get(chunkKey(name, chunk))
        const means = before === undefined ? new Float64Array(CHUNK).fill(NaN) : meansOf(before)
        for (const [step, mean] of steps) means[step % CHUNK] = mean
        writes.push({ type: 'put', key: chunkKey(name, chunk), value: new Uint8Array(means.buffer) })
        if (before === undefined) writes.push(...(await this.#deletions(name, chunk - KEPT_CHUNKS)))
      }
      await store.batch(writes, { sync: false })
    }
  }

  async #deletions(name: string, beforeChunk: number): Promise<Write[]> {
    const range = { gte: chunkKey(name, 0), lt: chunkKey(name, Math.max(0, Math.min(beforeChunk, 1e12 - 1))) }
    const writes: Write[] = []
    for await (const key of this.#init.store.keys(range)) writes.push({ type: 'del', key })
    return writes
  }

  #close(name: string, series: Series): void {
    const { open, watch, stepMs } = series
    if (open === undefined) return
    const mean = open.sum / open.count
    series.open = undefined
    series.last = open.step
    series.unsaved.push([open.step, mean])
    if (SPECIAL.has(name)) return void (watch.count += 1)
    // The sites of a signal share its budget.
    const share = name.startsWith(SIGNAL_PREFIX) ? this.#sites.get(idOf(name))! : 7
    const episode = observe(watch, mean, { stepMs, budget: this.#init.budget / share })
    if (episode === undefined) return
    series.untilMs = this.#init.now() + (EPISODE_GAP + 1) * stepMs
    series.savedCount = -Infinity
    if (!episode.isSent && episode.firstAt === watch.count)
      this.#init.onOverBudget(idOf(name), `${shown(name)}: ${episode.text}`)
  }

  /** When there is no room, a signal of this node displaces the series that has been silent longest, or one of a peer. */
  #create(name: string, stepMs: number): Series | undefined {
    if (name.startsWith(SIGNAL_PREFIX) && this.#signals >= MAX_SERIES) {
      if (name.includes('@')) return undefined
      const silentSince = ([, one]: [string, Series]): number => (one.open?.step ?? one.last) * one.stepMs
      const signals = [...this.#all].filter(([other]) => other.startsWith(SIGNAL_PREFIX))
      const peers = signals.filter(([other]) => other.includes('@'))
      this.#remove((peers.length > 0 ? peers : signals).reduce((a, b) => (silentSince(b) < silentSince(a) ? b : a))[0])
    }
    const series = { stepMs, last: -1, watch: createWatch(), untilMs: 0, unsaved: [], savedCount: 1 - SAVE_EVERY }
    this.#insert(name, series)
    return series
  }

  #insert(name: string, series: Series): void {
    this.#all.set(name, series)
    this.#count(name, 1)
  }

  #remove(name: string): void {
    this.#all.delete(name)
    this.#removed.add(name)
    this.#count(name, -1)
  }

  #count(name: string, change: number): void {
    if (!name.startsWith(SIGNAL_PREFIX)) return
    this.#signals += change
    const sites = (this.#sites.get(idOf(name)) ?? 0) + change
    if (sites === 0) this.#sites.delete(idOf(name))
    else this.#sites.set(idOf(name), sites)
  }
}

function shown(name: string): string {
  const short = name.replace(SIGNAL_PREFIX, '')
  return SPECIAL.has(short) ? name : short
}

/** The sites of a signal share one alert, because what surprises one of them often surprises all. */
function idOf(name: string): string {
  return `unusual/${slug(name.replace(SIGNAL_PREFIX, '').split('@')[0]!)}`
}

/** An outage changes the node's own timings, and has been told already. */
function causesOf(name: string): string[] {
  return name.endsWith('-time') || name === 'apply-lag' ? ['no-quorum', 'member-down/', 'chain-quorum'] : []
}

function chunkKey(name: string, chunk: number): string {
  return `means/${name} ${String(chunk).padStart(12, '0')}`
}

function meansOf(bytes: Uint8Array): Float64Array<ArrayBuffer> {
  return new Float64Array(Uint8Array.from(bytes).buffer)
}
