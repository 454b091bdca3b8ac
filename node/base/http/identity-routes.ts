// Any feature may ask a node who it is and what it runs. `ops/status` serves these routes.
import { z } from 'zod'
import { rightSchema, roleSchema } from '../../../protocols/admission/names.ts'
import { defineRoute } from './route.ts'
import { memberLimit, nothing } from './shapes.ts'
import { FOR_OWNERS } from './peer-route.ts'

const protocolVersion = z.number().int()

export const nodeDocument = z
  .object({
    peerId: z.string(),
    name: z.string(),
    role: roleSchema,
    cell: z.string(),
    rights: z.array(rightSchema),
    allow: memberLimit,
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

export const showId = defineRoute({
  method: 'GET',
  path: '/api/v1/id',
  policy: 'read',
  action: 'status.read',
  peers: FOR_OWNERS,
  summary: 'Returns the identity of this node.',
  params: nothing,
  answers: { document: nodeDocument },
})

export const showVersion = defineRoute({
  method: 'GET',
  path: '/api/v1/version',
  policy: 'read',
  isOpenToTokens: true,
  peers: FOR_OWNERS,
  summary: 'What it runs.',
  params: nothing,
  answers: { document: versionDocument },
})
