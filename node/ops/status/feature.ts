import { defineFeature } from '../../base/host/feature.ts'
import { QUERIES } from './queries.ts'

/** How a node is: health, metrics, events, and what `doctor` finds. */
export const status = defineFeature({
  name: 'status',
  rooms: ['node'],
  helpTopic: 'Diagnostics',
  verbs: {
    status: () => import('./cli-status.ts'),
    id: () => import('./cli-id.ts'),
    version: () => import('./cli-version.ts'),
    doctor: () => import('./cli-doctor.ts'),
  },
  otherNames: {
    health: 'doctor',
    diag: 'doctor',
    check: 'doctor',
    alarm: 'doctor',
    'alarm list': 'doctor',
    endpoint: 'status',
    'endpoint health': 'status',
    'endpoint status': 'status',
  },
  routes: () => import('./routes.ts'),
  routePaths: [
    '/api/v1/doctor',
    '/api/v1/health',
    '/api/v1/id$',
    '/api/v1/status',
    '/api/v1/version',
    '/api/v1/events',
    '/healthz',
    '/readyz',
    '/metrics',
  ],
  events: ['node'],
  eventRights: { node: { action: 'status.read' } },
  queries: QUERIES,
  service: () => import('./handlers.ts'),
  limits: { actions: { 'status.read': { isAlsoLocal: true } } },
})
