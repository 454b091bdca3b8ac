import type { Endpoint } from '../../base/http/route.ts'

/** Of `showStatus`, without its schemas: scripts poll `kairos status`, and to load these is a third of its time. */
export const STATUS = { method: 'GET', path: '/api/v1/status', accepts: [] } satisfies Endpoint
