import type { Member } from '../../../../protocols/admission/index.ts'
import { seriesKey, tagsOf } from '../../../../protocols/readings/series.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { requireRight } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { mayAccess } from '../../../base/http/rights.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { names } from '../../../files/names/index.ts'
import type { Amender } from './cell/amend.ts'
import { records } from './commands.ts'
import { exportOf, inTurns } from './export/answer.ts'
import { recordKey } from './format/root.ts'
import { PLAIN } from './format/table.ts'
import { totalOf } from './format/tree.ts'
import { batchesOf } from './import/pairs.ts'
import { chartOf } from './past/chart.ts'
import { compareSeries } from './past/compare.ts'
import { seriesOf } from './past/series.ts'
import { select, selectMarked, type Reader, type Selection } from './past/select.ts'
import { inOrderOfComparison, labelled } from './past/sites.ts'
import { stateKey } from './proof/contents.ts'
import { prove } from './proof/prove.ts'
import { Stamps } from './proof/stamps.ts'
import * as route from './read-routes.ts'
import { demandSelection, mayReadRecord } from './rights.ts'
import type { ReadingsStore } from './types.ts'

const STAMP_EVERY_MS = 3_600_000
/** After a start, the node first catches up with the chain. */
const STAMP_DELAY_MS = 60_000
/** Each series of a comparison is read on its own. */
const MAX_COMPARED_SERIES = 16

/** The part of the feature that reads, imports and proves readings. */
export function createReading(
  node: NodeContext,
  store: ReadingsStore,
  amender: Amender | undefined,
): Required<Pick<RunningFeature, 'handlers' | 'tasks' | 'answers'>> {
  const stamps = new Stamps(node, store, async (...given) => amender?.seal(...given))
  const run = (signal: AbortSignal) => amender!.finishAll(signal).then(() => stamps.renew(signal))
  const stamping = { name: 'stamp readings', everyMs: STAMP_EVERY_MS, delayMs: STAMP_DELAY_MS, run }
  return {
    handlers: [
      ...spanHandlers(node, store),
      serve(route.listKept, ({ caller, signal }) => listOf(store, caller, signal)),
      serve(route.proveReadings, (call) => prove(readerOf(node, store, call), stamps, call.params)),
      serve(route.importReadings, async function* ({ params: { name, tag = {} }, upload }) {
        yield {
          name,
          readings: await store.import(name, batchesOf(upload(), node.clock.now), seriesKey(Object.entries(tag))),
        }
      }),
    ],
    tasks: node.cellState === undefined ? [] : [stamping],
    answers: {
      async *readings({ name, site, root }, { peer }) {
        const asker = peer === undefined ? node.membership.self : node.membership.member(peer)
        if (root === undefined) return yield* rowsOf(node, asker)
        if (typeof name !== 'string' || typeof site !== 'string')
          throw new CodedError('E_INVALID_INPUT', 'a proof needs a signal and a site')
        requireRight(peer && node.membership.limitOf(peer), ['readings.read'], name)
        if (node.cellState === undefined || !mayReadRecord(node, asker, recordKey(name, site))) return
        yield* node.use(names).pathRows(stateKey(name, site), root)
      },
    },
  }
}

function readerOf(node: NodeContext, store: ReadingsStore, { caller, params, signal }: Call<route.SpanParams>) {
  demandSelection(caller, 'readings.read', params)
  return { node, store, signal }
}

function spanHandlers(node: NodeContext, store: ReadingsStore): Handler[] {
  return [
    serve(route.exportReadings, async (call) => ({
      type: route.EXPORT_TYPES[call.params.format],
      chunks: await exportOf(readerOf(node, store, call), call.params),
    })),
    serve(route.chartReadings, async (call) => {
      const [reader, { params }] = [readerOf(node, store, call), call]
      return { name: params.name, ...(await chartOf(reader, await select(reader, params), params)) }
    }),
    serve(route.listSeries, async (call) => {
      const reader = readerOf(node, store, call)
      const { sites, span, isWanted, missing } = await select(reader, call.params)
      const rows = []
      for (const site of sites)
        for (const [series, { count, firstUs, lastUs }] of await seriesOf(reader, site, span, isWanted)) {
          const named = { series, tags: Object.fromEntries(tagsOf(series)), site: site.name, peerId: site.peerId }
          rows.push({ ...named, readings: count, firstMs: firstUs / 1000, lastMs: lastUs / 1000 })
        }
      return { name: call.params.name, missing, series: rows }
    }),
    serve(route.compareReadings, async (call) => {
      const [reader, { params }] = [readerOf(node, store, call), call]
      const selection = await selectMarked(reader, params)
      const own = selection.sites.find(({ peerId }) => peerId === node.membership.self.peerId)?.peerId
      const lines = await linesOf(reader, {
        ...selection,
        sites: inOrderOfComparison(selection.sites, params.reference ?? own),
      })
      return { name: params.name, missing: selection.missing, ...(await compareSeries(lines)) }
    }),
  ]
}

/** Returns each site once for each of its series. */
async function linesOf(reader: Reader, { sites, span, isWanted }: Selection) {
  const lines = []
  for (const site of sites) {
    const found = site.root.v === 1 ? [] : await seriesOf(reader, site, span, isWanted)
    if (found.length > MAX_COMPARED_SERIES)
      throw new CodedError(
        'E_READINGS_SERIES',
        `${site.name} has ${found.length} such series, and a comparison takes ${MAX_COMPARED_SERIES}`,
        {
          hint: `choose with --where; ${kairos(`signal series ${site.root.signal}`)} lists them`,
        },
      )
    for (const [series] of found.length === 0 ? [[PLAIN] as const] : found) {
      const runs = reader.store.read(site, span, reader.signal, { isWanted: (one) => one === series && isWanted(one) })
      lines.push({ ...site, series, runs: inTurns(runs, reader.signal) })
    }
  }
  return lines
}

/** Lists the records of this node's cell. */
function* rowsOf(node: NodeContext, asker: Member | undefined) {
  const { cellState } = node
  for (const [key, { root }] of cellState === undefined ? [] : records.entries(cellState.tree)) {
    const [signal, site] = key.split('/')
    if (mayReadRecord(node, asker, key)) yield { signal, site, root }
  }
}

async function listOf(store: ReadingsStore, caller: Caller, signal: AbortSignal) {
  const { sites } = await store.records(undefined, signal)
  const allowed = sites.filter(({ root }) => mayAccess(caller, 'readings.read', root.signal))
  const signals = [...Map.groupBy(allowed, ({ root }) => root.signal)].map(([name, kept]) => ({
    name,
    ...(kept.some(({ root }) => root.v > 1) && { hasSeries: true as const }),
    sites: labelled(kept).map(({ name: site, peerId, root: { entries } }) => {
      const total = entries.length === 0 ? undefined : totalOf(entries)
      const [firstMs, lastMs] = total ? [total.firstUs / 1000, total.lastUs / 1000] : [null, null]
      return { name: site, peerId, readings: total?.count ?? 0, firstMs, lastMs }
    }),
  }))
  return { signals }
}
