import { z } from 'zod'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { kindOf } from '../../../base/host/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { json, text } from '../../../base/http/answer.ts'
import type { Reply } from '../../../base/http/reply.ts'
import { defineRoute, METHODS } from '../../../base/http/route.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import type { MonitoringConfig } from './config.ts'

const MAX_CONNECTIONS = 64

/** The API's token could stop the node, so scrapers and probes get a port of their own that needs no token. */
export function create({ api, operations, metrics }: NodeContext, { host, port }: MonitoringConfig): RunningFeature {
  if (port === undefined) return {}
  const listener = api.createListener({
    name: 'monitoring',
    host,
    port,
    hosts: 'any',
    maxConnections: MAX_CONNECTIONS,
    formatError,
    handlers: [
      ...probe('/healthz', () => json({ alive: true })),
      ...probe('/readyz', () => {
        const readiness = operations.readiness()
        return json(readiness, readiness.ready ? 200 : 503)
      }),
      ...probe('/metrics', async () => text(await metrics.scrape(), metrics.registry.contentType)),
    ],
  })
  return { start: () => listener.start(), stop: () => listener.stop() }
}

/** Accepts every method and ignores the query: HAProxy probes with OPTIONS, and other programs add `?verbose`. */
function probe(path: string, answer: () => Reply | Promise<Reply>): Handler[] {
  const common = { path, summary: path, params: z.object({}), accepts: [], answers: {} }
  return METHODS.map((method) => serve(defineRoute({ ...common, method, policy: 'none' }), answer))
}

function formatError(error: unknown): Reply {
  const message = codeOf(error) === 'E_NO_ROUTE' ? 'there are /metrics, /readyz and /healthz' : messageOf(error)
  return text(`${message}\n`, 'text/plain', kindOf(error).status)
}
