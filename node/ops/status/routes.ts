import { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { finding } from '../../base/host/findings.ts'
import { defineRoute, EVENTS_TYPE } from '../../base/http/route.ts'
import { nothing } from '../../base/http/shapes.ts'
import { readinessDocument, statusDocument } from './schemas.ts'
import { HEALTH_STATES } from './health.ts'
import { STATUS } from './endpoint.ts'
import { FOR_OWNERS } from '../../base/http/peer-route.ts'

export const showAlive = defineRoute({
  method: 'GET',
  path: '/healthz',
  policy: 'none',
  summary: 'Liveness check: succeeds if the process responds.',
  params: nothing,
  answers: { document: z.object({ alive: z.boolean() }) },
})

export const showReady = defineRoute({
  method: 'GET',
  path: '/readyz',
  policy: 'read',
  action: 'status.read',
  summary: 'Readiness check: returns 503 with the reasons if the node is not ready.',
  params: nothing,
  answers: { document: readinessDocument },
})

export const showMetrics = defineRoute({
  method: 'GET',
  path: '/metrics',
  policy: 'read',
  action: 'metrics.read',
  summary: 'Metrics in the Prometheus text format.',
  params: nothing,
  answers: { bytes: ['text/plain'] },
})

export { showId, showVersion } from '../../base/http/identity-routes.ts'

export const showStatus = defineRoute({
  ...STATUS,
  policy: 'read',
  action: 'status.read',
  peers: FOR_OWNERS,
  summary: 'Returns the status of this node and the mesh.',
  params: nothing,
  answers: { document: statusDocument },
})

export const runDoctor = defineRoute({
  method: 'GET',
  path: '/api/v1/doctor',
  policy: 'read',
  peers: FOR_OWNERS,
  summary: 'Checks of the running node, each with its remedy.',
  params: nothing,
  answers: {
    document: z.object({
      findings: z.array(finding),
      incidents: z
        .array(finding)
        .exactOptional()
        .describe('Why the node is not ready, and the firing alerts, where no finding says the same'),
    }),
  },
})

export const showHealth = defineRoute({
  method: 'GET',
  path: '/api/v1/health',
  policy: 'read',
  peers: FOR_OWNERS,
  summary: `The verdict of all checks, as ${kairos('doctor')}, ${kairos('status')} and the page give it.`,
  params: nothing,
  answers: {
    document: z.object({
      state: z.enum(HEALTH_STATES).describe('`watch` with warnings, and `bad` if a check has failed'),
      problems: z.array(finding),
      tips: z.array(z.string()).describe('What would make the node safer'),
    }),
  },
})

export const watchEvents = defineRoute({
  method: 'GET',
  path: '/api/v1/events',
  policy: 'read',
  action: 'event.read',
  resources: () => [],
  summary: 'Streams server-sent events, resuming after the Last-Event-ID header or the `cursor` parameter.',
  params: z.strictObject({ cursor: z.number().int().min(0).exactOptional() }),
  answers: { bytes: [EVENTS_TYPE] },
  live: { resume: ({ cursor }) => ({ cursor }) },
})
