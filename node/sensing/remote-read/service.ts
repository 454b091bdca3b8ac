import { setImmediate as nextTurn } from 'node:timers/promises'
import { tagsOf } from '../../../protocols/readings/series.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { Reply } from '../../base/http/reply.ts'
import { serve, type Call } from '../../base/http/serve.ts'
import { labelled, mayReadSeries, readings, type ReadingsStore } from '../readings/index.ts'
import { PROTOBUF_TYPE, readRemotely } from './routes.ts'
import { decodeRequest, encodeResponse, encodeSeries, MAX_REQUEST_BYTES, type Query, type TimeSeries } from './wire.ts'

/** An answer is held in memory, at 18 bytes a sample. */
const MAX_SAMPLES = 2_000_000
const READS_AT_ONCE = 2

type Asker = Pick<Call, 'caller' | 'signal'>

export function create(node: NodeContext): RunningFeature {
  const turns = new Semaphore(READS_AT_ONCE)
  const handler = serve(readRemotely, async (call) => {
    const queries = decodeRequest(await bodyOf(call.upload()))
    const store = await node.load(readings)
    const body = await turns.run(() => answer(store, queries, call), call.signal)
    return new Reply(200, { 'content-type': PROTOBUF_TYPE, 'content-encoding': 'snappy' }, body)
  })
  return { handlers: [handler] }
}

async function bodyOf(upload: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let length = 0
  for await (const chunk of upload) {
    if ((length += chunk.length) > MAX_REQUEST_BYTES)
      throw new CodedError('E_BODY_TOO_LARGE', `the body is over the limit of ${MAX_REQUEST_BYTES} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

async function answer(store: ReadingsStore, queries: readonly Query[], asker: Asker): Promise<Uint8Array> {
  const results: Uint8Array[][] = []
  const budget = { samples: MAX_SAMPLES }
  for (const query of queries) {
    const result: Uint8Array[] = []
    for await (const series of seriesOf(store, query, asker, budget))
      if (series.values.length > 0) result.push(encodeSeries(series))
    results.push(result)
  }
  return encodeResponse(results)
}

/** The protocol has no warnings, so a site that is away only lacks its newest readings. */
async function* seriesOf(store: ReadingsStore, query: Query, { caller, signal }: Asker, budget: { samples: number }) {
  const span = { fromUs: 1000 * query.fromMs, toUs: 1000 * (query.toMs + 1) }
  const { sites: records, silentCells } = await store.records(undefined, signal)
  const names = [...new Set(records.map(({ root }) => root.signal))].filter((name) => fits(query, labelsOf(name)))
  if (names.length === 0 && silentCells.length > 0)
    throw new CodedError('E_READINGS_PARTIAL', `these cells did not answer: ${silentCells.join(', ')}`)
  for (const name of names) {
    for (const site of labelled((await store.view(name, span, signal)).sites)) {
      // A series that is not wanted has no entry.
      const found = new Map<string, TimeSeries | undefined>()
      function isWanted(key: string): boolean {
        if (!found.has(key)) {
          const labels = withTags(labelsOf(name).set('site', site.name), key)
          const isSelected = query.matchers.every(({ label, matches }) => matches(labels.get(label) ?? ''))
          found.set(
            key,
            isSelected && mayReadSeries(caller, name, key) ? { labels, timesMs: [], values: [] } : undefined,
          )
        }
        return found.get(key) !== undefined
      }
      for await (const { timesUs, values, series: key = '' } of store.read(site, span, signal, { isWanted })) {
        const series = isWanted(key) ? found.get(key)! : undefined
        if (series === undefined || (query.needsNoSamples && series.values.length > 0)) continue
        const length = query.needsNoSamples ? Math.min(1, values.length) : values.length
        for (let at = 0; at < length; at++) budget.samples -= add(series, timesUs[at]!, values[at]!)
        if (budget.samples < 0) throw tooMany()
        await nextTurn(undefined, { signal })
      }
      yield* found.values().filter((series) => series !== undefined)
    }
  }
}

/** A tag whose name must change also gets the label `series`, so that no two series have the same labels. */
function withTags(labels: Map<string, string>, series: string): Map<string, string> {
  for (const [tag, value] of tagsOf(series)) {
    let label = validName(tag)
    while (labels.has(label) || label.startsWith('__') || ['', 'series'].includes(label)) label = `tag_${label}`
    labels.set(label, value)
    if (label !== tag) labels.set('series', series)
  }
  return labels
}

/** Prometheus allows one sample a millisecond, which is the last reading of it. @returns how many samples were added */
function add({ timesMs, values }: TimeSeries, timeUs: number, value: number): number {
  const timeMs = Math.floor(timeUs / 1000)
  const isNew = timesMs.at(-1) !== timeMs
  if (isNew) timesMs.push(timeMs)
  values[timesMs.length - 1] = value
  return Number(isNew)
}

/** The label `signal` keeps `a.b` and `a-b` apart, which become the same metric. */
function labelsOf(signal: string): Map<string, string> {
  return new Map(Object.entries({ __name__: validName(signal), signal }))
}

function validName(name: string): string {
  return name.replace(/\W/g, '_').replace(/^\d/, '_$&')
}

/** Whether the query accepts these labels, whatever others a series may have. */
function fits({ matchers }: Query, labels: ReadonlyMap<string, string>): boolean {
  return matchers.every(({ label, matches }) => !labels.has(label) || matches(labels.get(label)!))
}

function tooMany(): CodedError {
  return new CodedError('E_READINGS_SPAN', `the query selects more than ${MAX_SAMPLES} samples`, {
    hint: 'choose a shorter span or fewer series',
  })
}
