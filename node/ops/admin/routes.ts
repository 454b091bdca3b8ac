import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { nothing } from '../../base/http/shapes.ts'
import { FOR_OWNERS } from '../../base/http/peer-route.ts'

export const showConfig = defineRoute({
  method: 'GET',
  path: '/api/v1/config',
  policy: 'read',
  peers: FOR_OWNERS,
  summary: 'The configuration in effect, without secrets.',
  params: nothing,
  answers: { document: z.record(z.string(), z.unknown()) },
})

export const explainConfig = defineRoute({
  method: 'GET',
  path: '/api/v1/config/keys',
  policy: 'read',
  summary: 'Lists every configuration key with its effective value and description, without secrets.',
  params: nothing,
  answers: {
    rows: z
      .object({
        key: z.string(),
        value: z.unknown(),
        saved: z.unknown().exactOptional().describe('The value in the file, if it waits for the next start'),
        default: z.unknown(),
        allowed: z.string(),
        description: z.string(),
      })
      .meta({ id: 'ConfigKey' }),
  },
})

export const stopNode = defineRoute({
  method: 'POST',
  path: '/api/v1/stop',
  policy: 'admin',
  summary: 'Stops the node. The response is sent when shutdown has begun.',
  params: nothing,
  answers: { document: z.object({ stopping: z.boolean() }) },
})

export const setLogLevel = defineRoute({
  method: 'POST',
  path: '/api/v1/log/level',
  policy: 'admin',
  summary: 'Sets the lowest level that is logged, of one component or of all.',
  params: z.strictObject({
    level: z.enum(['trace', 'debug', 'info', 'warn', 'error', 'silent']),
    component: z.string().min(1).max(128).exactOptional(),
  }),
  answers: { document: z.object({ levels: z.record(z.string(), z.string()) }) },
})

export { showLog, tailLog } from '../../base/http/log-routes.ts'
