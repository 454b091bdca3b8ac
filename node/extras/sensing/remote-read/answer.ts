// An answer begins with its length. So a large one is read twice: once to measure it, and then in parts to send it.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { encodeFieldHead, encodeLabels, encodeSamples, encodeSnappyHead, measureSample, type Samples } from './wire.ts'

/** Numbers of samples. That of a request is also Prometheus's default limit for a query. */
const LIMITS = { request: 50_000_000, series: 2_000_000, inMemory: 1_000_000 }

const READS_AT_ONCE = 2

/** What all requests share. A request that waits for `reloaded` holds none of it, so there is no deadlock. */
export class Budget {
  readonly turns = new Semaphore(READS_AT_ONCE)
  /** The samples that were read again and are being sent. */
  readonly reloaded: Semaphore
  /** How many more samples may stay in memory after they were measured. */
  spare: number

  constructor(samples = 2 * LIMITS.inMemory) {
    this.reloaded = new Semaphore(samples)
    this.spare = samples
  }
}

type Allowance = Pick<typeof LIMITS, 'request' | 'series'> & { keep(samples: number): boolean }

/** One metric of one site. Each `read` yields the same readings. */
export interface Source {
  readonly needsNoSamples: boolean
  /** @returns undefined for a series that is not selected */
  label(series: string): ReadonlyMap<string, string> | undefined
  read(
    isWanted: (series: string) => boolean,
  ): AsyncIterable<{ series?: string | undefined; timesUs: Float64Array; values: Float64Array }>
}

interface Series {
  readonly source: Source
  readonly key: string
  readonly labels: Uint8Array
  count: number
  bytes: number
  lastMs: number
  /** Undefined if the samples did not fit into memory. */
  samples: Samples | undefined
}

/**
 * @param queries - the sources of each query
 * @param signal - must abort when the request has ended in any way, which returns its share of the budget
 * @throws {CodedError} E_READINGS_SPAN
 */
export async function encodeAnswer(
  queries: readonly Source[][],
  budget: Budget,
  signal: AbortSignal,
  limits = LIMITS,
): Promise<AsyncIterable<Uint8Array>> {
  const { turns, reloaded } = budget
  let [kept, held] = [0, 0]
  function keep(samples: number): boolean {
    if (signal.aborted || samples > Math.min(budget.spare, limits.inMemory - kept)) return false
    kept += samples
    budget.spare -= samples
    return true
  }
  function releasePart(): void {
    reloaded.give(held)
    held = 0
  }
  signal.addEventListener(
    'abort',
    () => {
      budget.spare += kept
      releasePart()
    },
    { once: true },
  )
  const [results, left] = [queries.map((): Series[] => []), { ...limits, keep }]
  for (const [at, sources] of queries.entries())
    for (const source of sources)
      results[at] = results[at]!.concat(await turns.run(() => collect(source, left, signal), signal))
  const sumFields = (sizes: number[]): number => sizes.reduce((sum, one) => sum + one + encodeFieldHead(one).length, 0)
  const lengths = results.map((result) => sumFields(result.map(({ bytes }) => bytes)))
  async function reload([first, ...others]: Series[]): Promise<void> {
    const { source } = first!
    let { count } = first!
    const more = others.filter((one) => one.source === source && (count += one.count) <= limits.inMemory)
    const part = new Map([first!, ...more].map((one) => [one.key, one]))
    const weight = part.values().reduce((sum, one) => sum + one.count, 0)
    releasePart()
    await reloaded.take(signal, weight)
    held = weight
    if (signal.aborted) releasePart()
    const read = () => collect(source, { ...limits, keep: () => true }, signal, part)
    for (const { key, samples } of await turns.run(read, signal)) part.get(key)!.samples = samples
  }
  async function* send(): AsyncGenerator<Uint8Array> {
    yield encodeSnappyHead(sumFields(lengths))
    for (const [at, result] of results.entries()) {
      yield encodeFieldHead(lengths[at]!)
      for (const [k, series] of result.entries()) {
        if (series.samples === undefined) await reload(result.slice(k))
        yield Buffer.concat([encodeFieldHead(series.bytes), series.labels, encodeSamples(series.samples!)])
        series.samples = undefined
      }
    }
  }
  return send()
}

/** Measures the selected series, and keeps their samples while there is room. */
async function collect(source: Source, left: Allowance, signal: AbortSignal, only?: Map<string, Series>) {
  const found = new Map<string, Series | undefined>()
  function isWanted(key: string): boolean {
    if (!found.has(key)) {
      const named = only?.has(key) === false ? undefined : source.label(key)
      const [labels, samples] = [named && encodeLabels(named), { timesMs: [], values: [] }]
      found.set(key, labels && { source, key, labels, count: 0, bytes: labels.length, lastMs: -1, samples })
    }
    return found.get(key) !== undefined
  }
  let unpaused = 0
  for await (const { timesUs, values, series: key = '' } of source.read(isWanted)) {
    const series = isWanted(key) ? found.get(key)! : undefined
    if (series === undefined) continue
    const [before, length] = [series.count, source.needsNoSamples ? 1 - series.count : values.length]
    if (series.samples !== undefined && !left.keep(length)) series.samples = undefined
    for (let at = 0; at < length; at++) add(series, Math.floor(timesUs[at]! / 1000), values[at]!)
    if ((left.request -= series.count - before) < 0) throw tooMany(`${LIMITS.request} samples`)
    if (series.count > left.series) throw tooMany(`${LIMITS.series} samples of one series`)
    if ((unpaused += values.length) > 16_384) unpaused = await nextTurn(0, { signal })
  }
  return [...found.values()].flatMap((series) => (series?.count ? series : []))
}

/** Prometheus allows one sample a millisecond, which is the last reading of it. */
function add(series: Series, timeMs: number, value: number): void {
  if (series.lastMs !== timeMs) {
    series.lastMs = timeMs
    series.count++
    series.bytes += measureSample(timeMs)
    series.samples?.timesMs.push(timeMs)
  }
  if (series.samples !== undefined) series.samples.values[series.count - 1] = value
}

function tooMany(limit: string): CodedError {
  return new CodedError('E_READINGS_SPAN', `the query selects more than ${limit}`, {
    hint: 'choose a shorter span or fewer series, or ask for hourly sums, as in SIGNAL:hourly_mean',
  })
}
