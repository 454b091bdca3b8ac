import { z } from 'zod'
import { cellSummary } from '../../mesh/cell/index.ts'
import { chainSummary } from '../../mesh/chain/index.ts'
import { coherenceValue, globalCoherence, syncOverview, syncValues } from '../../sensing/coherence/index.ts'
import { count } from '../../base/http/shapes.ts'
import { reachSummary } from '../../mesh/network/index.ts'
import { pinSummary } from '../../files/pins/index.ts'
import { finding, type Finding } from '../../base/host/findings.ts'
import { nodeDocument, type NodeDocument, type VersionDocument } from '../../base/http/identity-routes.ts'

export type { NodeDocument, VersionDocument }

export const readinessDocument = z
  .object({ ready: z.boolean(), reasons: z.array(z.string()) })
  .meta({ id: 'ReadinessDocument' })
export type ReadinessDocument = z.output<typeof readinessDocument>

export const statusDocument = nodeDocument
  .extend({
    version: z.string(),
    uptimeSeconds: z.number(),
    ready: z.boolean(),
    reasons: z.array(z.string()),
    isRemoved: z
      .literal(true)
      .exactOptional()
      .describe('The node is not ready, and a peer says that it was removed or has left'),
    hasLeftMesh: z.literal(true).exactOptional().describe('The cell of the node has left the mesh, or was voted out'),
    peers: z.object({ connected: count, known: count }),
    network: reachSummary,
    operators: z.object({ total: count, toleratedFaults: count }),
    coherence: coherenceValue.nullable().describe('null on a node that runs no transducer (witness, relay)'),
    global: globalCoherence.nullable().describe('The provisional value of the sensors; null if the mesh has none'),
    ...syncValues.shape,
    overview: syncOverview
      .exactOptional()
      .describe('T_sync and T_global as people are shown them. Its `nodes` are a few of those that are not in step'),
    cells: z.array(cellSummary).describe('The cell in which this node agrees with others; empty in roles that do not'),
    pins: pinSummary.nullable().describe('null in roles that keep none'),
    chain: chainSummary,
    memory: z.object({ rssBytes: count }),
    waiting: z.array(finding).exactOptional().describe('The decisions that this operator or others have to make'),
    warnings: z.array(z.string()),
    caveats: z.array(z.string()).exactOptional().describe('The warnings that follow only from the size of the mesh'),
    lines: z
      .array(z.object({ label: z.string(), text: z.string() }))
      .exactOptional()
      .describe('Lines that features add; absent if there are none'),
  })
  .meta({ id: 'StatusDocument' })
export type StatusDocument = z.output<typeof statusDocument>

declare module '../../base/host/node-context.ts' {
  interface Operations {
    id(): NodeDocument
    version(): VersionDocument
    status(): Promise<StatusDocument>
    /** Ready when `reasons` is empty. */
    readiness(): ReadinessDocument
    doctor(): Promise<Finding[]>
  }
}
