import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { checkReference } from './reference-check.ts'
import type * as routes from './routes.ts'
import { checkCellReports, checkOwnReport } from './summaries/checks.ts'
import { outlookText } from './text.ts'
import { serveLeaving, startLeaving } from './leaving.ts'

/** This many points of history keep a row far below its limit of 64 KiB. */
const MAX_QUERIED_POINTS = 100

export function create(node: NodeContext): RunningFeature {
  const { operations } = node
  let stopLeaving: (() => Promise<void>) | undefined
  return {
    start: async () => void (stopLeaving = startLeaving(node)),
    stop: async () => stopLeaving?.(),
    checks: async () => [...(await checkOwnReport(node)), ...checkCellReports(node), ...checkReference(node)],
    status() {
      const { outlook, global } = operations.coherence()
      const isTold =
        outlook !== undefined && global !== null && global.weightReporting > 0 && !global.collapsed && !global.isUnknown
      return isTold ? [{ label: 'signal sites', text: outlookText(outlook) }] : []
    },
    answers: {
      async *coherence({ history }, { isOutsider }) {
        // The reports are left out: every node has the same ones, and a hundred of them would not fit into one row.
        const { reports: _reports, cells: _cells, ...values } = operations.coherence()
        const { nodes: _nodes, ...overview } = node.overviewNow()
        // The error of a signal may name its file.
        const { error: _error, ...signal } = values.signal
        const own = { ...values, ...(isOutsider === true && { signal }), overview }
        const limit = Math.min(MAX_QUERIED_POINTS, Number(history ?? 0))
        yield limit > 0 ? { ...own, history: operations.coherenceHistory({ limit }) } : own
      },
    },
    serveRoutes: async (route: typeof routes) => [
      await serveLeaving(node),
      serve(route.showCoherence, () => ({ ...operations.coherence(), ...node.describeTogether() })),
      serve(route.showOverview, ({ params }) => node.overviewNow(params.source)),
      serve(route.coherenceHistory, ({ params }) => ({ points: operations.coherenceHistory(params) })),
    ],
  }
}
