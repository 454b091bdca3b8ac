import { setImmediate as nextTurn } from 'node:timers/promises'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { holds, requireRight, type Limit } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Caller } from '../../base/http/caller.ts'
import { mayAccess } from '../../base/http/rights.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { names } from '../../files/names/index.ts'
import { records } from './commands.ts'
import { fileOf } from './export/file.ts'
import { totalOf } from './format/tree.ts'
import { batchesOf } from './import/pairs.ts'
import { chartOf } from './past/chart.ts'
import { comparePast } from './past/compare.ts'
import { partial, select, selectMarked, selectWhole, type Reader, type Selection } from './past/select.ts'
import { inOrderOfComparison, labelled } from './past/sites.ts'
import { stateKey } from './proof/contents.ts'
import { prove } from './proof/prove.ts'
import { Stamps } from './proof/stamps.ts'
import * as route from './read-routes.ts'
import type { ReadingsStore } from './types.ts'

const STAMP_EVERY_MS = 3_600_000
/** After a start, the node first catches up with the chain. */
const STAMP_DELAY_MS = 60_000

/** The part of the feature that reads, imports and proves readings. */
export function createReading(
  node: NodeContext,
  store: ReadingsStore,
): Required<Pick<RunningFeature, 'handlers' | 'tasks' | 'answers'>> {
  const stamps = new Stamps(node, store)
  const run = (signal: AbortSignal) => stamps.renew(signal)
  const stamping = { name: 'stamp readings', everyMs: STAMP_EVERY_MS, delayMs: STAMP_DELAY_MS, run }
  return {
    handlers: [
      ...spanHandlers(node, store),
      serve(route.listKept, ({ caller, signal }) => listOf(store, caller, signal)),
      serve(route.proveReadings, ({ params, signal }) => prove({ node, store, signal }, stamps, params)),
      serve(route.importReadings, async function* ({ params: { name }, upload }) {
        yield { name, readings: await store.import(name, batchesOf(upload(), node.clock.now)) }
      }),
    ],
    tasks: node.cellState === undefined ? [] : [stamping],
    answers: {
      async *readings({ name, site, root }, { peer }) {
        const limit = peer && node.membership.limitOf(peer)
        if (root === undefined) return yield* rowsOf(node, limit)
        if (typeof name !== 'string' || typeof site !== 'string')
          throw new CodedError('E_INVALID_INPUT', 'a proof needs a signal and a site')
        requireRight(limit, ['readings.read'], name)
        yield* node.use(names).pathRows(stateKey(name, site), root)
      },
    },
  }
}

function spanHandlers(node: NodeContext, store: ReadingsStore): Handler[] {
  return [
    serve(route.exportReadings, async ({ params, signal }) => {
      const reader = { node, store, signal }
      const selection = await selectWhole(reader, params)
      if (selection.missing.length > 0 && params.partial !== true)
        throw partial(selection.missing, 'give --partial to export what there is, or choose another span or site')
      const chunks = fileOf(withRuns(reader, selection), params.format, params.stepS)
      return { type: route.EXPORT_TYPES[params.format], chunks }
    }),
    serve(route.chartReadings, async ({ params, signal }) => {
      const reader = { node, store, signal }
      const selection = await select(reader, params)
      return { name: params.name, missing: selection.missing, ...(await chartOf(reader, selection, params)) }
    }),
    serve(route.compareReadings, async ({ params, signal }) => {
      const reader = { node, store, signal }
      const selection = await selectMarked(reader, params)
      const own = selection.sites.find(({ peerId }) => peerId === node.membership.self.peerId)?.peerId
      const sites = inOrderOfComparison(withRuns(reader, selection), params.reference ?? own)
      return { name: params.name, missing: selection.missing, ...(await comparePast(sites)) }
    }),
  ]
}

function withRuns({ store, signal }: Reader, { sites, span }: Selection) {
  async function* runsOf(site: Selection['sites'][number]) {
    for await (const run of store.read(site, span, signal)) {
      yield run
      // Cached segments would otherwise keep the node from all other work.
      await nextTurn(undefined, { signal })
    }
  }
  return sites.map((site) => ({ ...site, runs: runsOf(site) }))
}

/** Lists the records of this node's cell. */
function* rowsOf({ cellState }: NodeContext, limit: Limit) {
  for (const [key, { root }] of cellState === undefined ? [] : records.entries(cellState.tree)) {
    const [signal, site] = key.split('/')
    if (holds(limit, ['readings.read'], signal)) yield { signal, site, root }
  }
}

async function listOf(store: ReadingsStore, caller: Caller, signal: AbortSignal) {
  const { sites } = await store.records(undefined, signal)
  const allowed = sites.filter(({ root }) => mayAccess(caller, 'readings.read', root.signal))
  const signals = [...Map.groupBy(allowed, ({ root }) => root.signal)].map(([name, kept]) => ({
    name,
    sites: labelled(kept).map(({ name: site, peerId, root: { entries } }) => {
      const total = entries.length === 0 ? undefined : totalOf(entries)
      const [firstMs, lastMs] = total ? [total.firstUs / 1000, total.lastUs / 1000] : [null, null]
      return { name: site, peerId, readings: total?.count ?? 0, firstMs, lastMs }
    }),
  }))
  return { signals }
}
