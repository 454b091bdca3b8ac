import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { nothing } from '../../base/http/shapes.ts'
import { syncOverview } from './overview/schema.ts'
import { coherenceDocument, coherencePoint } from './schemas.ts'
import { FOR_OWNERS } from '../../base/http/peer-route.ts'

export const showCoherence = defineRoute({
  method: 'GET',
  path: '/api/v1/coherence',
  policy: 'read',
  action: 'coherence.read',
  summary: 'T of this node and of the mesh, with the reports that it is computed from.',
  params: nothing,
  answers: { document: coherenceDocument },
})

export const showOverview = defineRoute({
  method: 'GET',
  path: '/api/v1/coherence/overview',
  policy: 'read',
  action: 'coherence.read',
  peers: FOR_OWNERS,
  summary:
    'T_sync and T_global for people to read: of the sensors once two thirds of the weight have a site, else of the clocks.',
  params: z.strictObject({
    source: syncOverview.shape.source.exactOptional().describe('Show these, whatever the headline is made from'),
  }),
  answers: { document: syncOverview },
})

export const coherenceHistory = defineRoute({
  method: 'GET',
  path: '/api/v1/coherence/history',
  policy: 'read',
  action: 'coherence.read',
  summary: 'Lists the past coherence of this node and of the mesh, oldest first.',
  params: z.strictObject({
    since: z.number().min(0).exactOptional().describe('Unix milliseconds'),
    limit: z.number().int().min(1).max(10_000).default(100),
  }),
  answers: { document: z.object({ points: z.array(coherencePoint) }) },
})
