import { z } from 'zod'
import { rightSchema, roleSchema } from '../../../protocols/admission/names.ts'
import { cellSummary } from '../../mesh/cell/index.ts'
import { chainSummary } from '../../mesh/chain/index.ts'
import { coherenceValue, globalCoherence } from '../../sensing/coherence/index.ts'
import { count } from '../../base/http/shapes.ts'
import { reachSummary } from '../../mesh/network/index.ts'
import { pinSummary } from '../../files/pins/index.ts'

const protocolVersion = z.number().int()

export const nodeDocument = z
  .object({
    peerId: z.string(),
    name: z.string(),
    role: roleSchema,
    cell: z.string(),
    rights: z.array(rightSchema),
    meshId: z.string(),
    addresses: z.array(z.string()),
    protocolVersion,
  })
  .meta({ id: 'NodeDocument' })
export type NodeDocument = z.output<typeof nodeDocument>

export const versionDocument = z
  .object({ version: z.string(), protocolVersion, node: z.string(), system: z.string() })
  .meta({ id: 'VersionDocument' })
export type VersionDocument = z.output<typeof versionDocument>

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
    peers: z.object({ connected: count, known: count }),
    network: reachSummary,
    operators: z.object({ total: count, toleratedFaults: count }),
    coherence: coherenceValue.nullable().describe('null on a node that runs no transducer (witness, relay)'),
    global: globalCoherence,
    cells: z.array(cellSummary).describe('The cell in which this node agrees with others; empty in roles that do not'),
    pins: pinSummary.nullable().describe('null in roles that keep none'),
    chain: chainSummary,
    memory: z.object({ rssBytes: count }),
    warnings: z.array(z.string()),
    lines: z
      .array(z.object({ label: z.string(), text: z.string() }))
      .exactOptional()
      .describe('Lines that features add; absent if there are none'),
  })
  .meta({ id: 'StatusDocument' })
export type StatusDocument = z.output<typeof statusDocument>
