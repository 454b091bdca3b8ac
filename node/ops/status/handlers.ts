import { suggest, configure } from '../../../protocols/shared/advice.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { eventStream, json, text } from '../../base/http/answer.ts'
import { formatEvents } from '../../base/http/events.ts'
import { serve } from '../../base/http/serve.ts'
import { askFullNodes } from '../../mesh/cell/index.ts'
import { checkNode } from './checks.ts'
import { judgeHealth } from './health.ts'
import { listIncidents } from './incidents.ts'
import { observeNode } from './metrics.ts'
import type * as routes from './routes.ts'
import { withoutDetails } from './status.ts'

/** What a node answers about itself. */
export function create(node: NodeContext): RunningFeature {
  const { operations, metrics } = node
  observeNode(metrics, operations)
  node.api.explainRole(() => ({ role: node.membership.self.role, hint: askFullNodes(node) }))
  return {
    answers: {
      async *status(_params, { isOutsider }) {
        // This answer ends the node's lease to stop. The next member must not stop while this start can still fail.
        await node.started
        const status = await operations.status()
        yield isOutsider === true ? withoutDetails(status) : status
      },
    },
    serveRoutes: (route: typeof routes) => [
      serve(route.showAlive, () => ({ alive: true })),
      serve(route.showReady, () => {
        const readiness = operations.readiness()
        return json(readiness, readiness.ready ? 200 : 503)
      }),
      serve(route.showMetrics, async () => text(await metrics.scrape(), metrics.registry.contentType)),
      serve(route.showId, () => operations.id()),
      serve(route.showVersion, () => operations.version()),
      serve(route.showStatus, () => node.chain.inquire().then(() => operations.status())),
      serve(route.runDoctor, async ({ caller, onNode }) => {
        await node.chain.inquire()
        // On the node's own machine, the command checks the files itself.
        const findings = await ((caller.peer ?? onNode) === undefined ? operations.doctor() : examineAll(node))
        const incidents = listIncidents(node, findings)
        return { findings, ...(incidents.length > 0 && { incidents }) }
      }),
      serve(route.showHealth, async () => {
        await node.chain.inquire()
        const findings = await examineAll(node)
        return judgeHealth([...findings, ...listIncidents(node, findings)])
      }),
      serve(route.watchEvents, (call) => {
        const cursor = call.params.cursor ?? lastEventId(call.header)
        async function* watch(cursor: number | undefined, signal: AbortSignal) {
          for await (const event of operations.events(cursor, signal))
            if (node.events.isVisible(call.caller, event)) yield event
        }
        return eventStream(call, formatEvents(watch, cursor, call.signal))
      }),
    ],
    checks: async () => [...(await checkNode(node)), ...checkSocket(node.api.socketProblem())],
  }
}

function checkSocket(problem: string | undefined): Finding[] {
  const remedy = suggest`set api.socket to a short path on a local file system, or ${configure('api.socket', 'off')}`
  return problem === undefined ? [] : [warning('socket', `the API has no Unix socket: ${problem}`, remedy)]
}

/** A browser sends back the id of the last event that it has seen; anything else means from now on. */
function lastEventId(header: (name: string) => string | undefined): number | undefined {
  const id = header('last-event-id') ?? ''
  return /^\d{1,15}$/.test(id) ? Number(id) : undefined
}

async function examineAll({ paths, operations }: NodeContext): Promise<Finding[]> {
  const { examineOwnFiles } = await import('./doctor/examine.ts')
  return (await Promise.all([examineOwnFiles(paths), operations.doctor()])).flat()
}
