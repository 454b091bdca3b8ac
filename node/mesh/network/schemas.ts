import { z } from 'zod'
import { roleSchema } from '../../../protocols/admission/names.ts'
import { count, errorDocument, memberLimit } from '../../base/http/shapes.ts'
import { REACHABILITIES } from './reach/verdict.ts'

export const reachability = z
  .enum(REACHABILITIES)
  .describe('Whether members can dial the node: from anywhere, through a relay only, or from its LAN or machine only')

export const linkKind = z.enum(['direct', 'punched', 'relayed'])

export const reachSummary = z
  .object({
    reachability,
    relays: z.array(z.string()).describe('Names of the members at which this node has a reservation'),
    reservations: count.describe('Members that have a reservation at this node'),
    links: z.object({ direct: count, punched: count, relayed: count }).describe('Connected members, by kind of link'),
  })
  .meta({ id: 'ReachSummary' })
export type ReachSummary = z.output<typeof reachSummary>

export const peerRow = z
  .object({
    peerId: z.string(),
    name: z.string(),
    role: roleSchema.nullable(),
    cell: z.string().nullable(),
    allow: memberLimit,
    version: z.string().nullable(),
    connected: z.boolean(),
    direction: z.enum(['inbound', 'outbound']).nullable(),
    relayed: z.boolean(),
    link: linkKind.nullable().describe('null while the peer is not connected'),
    reachability,
    addresses: z.array(z.string()),
    host: z.string().exactOptional().describe('The IP address at the other end of its direct connection'),
    roundTripMs: z.number().nullable(),
    score: z.number(),
    receivedBytes: count.exactOptional().describe('From this peer, since the node started'),
    sentBytes: count.exactOptional().describe('To this peer, since the node started'),
    lastSeen: z
      .string()
      .nullable()
      .exactOptional()
      .describe('When the node last heard from it; null if that is not known'),
    reportAgeSeconds: z.number().nullable().describe('Since its last phase report; null when there was none'),
  })
  .meta({ id: 'PeerRow' })
export type PeerRow = z.output<typeof peerRow>

export const pingRow = z
  .object({
    peerId: z.string(),
    sequence: z.number().int(),
    roundTripMs: z.number().nullable(),
    error: errorDocument.exactOptional(),
  })
  .meta({ id: 'PingRow' })
export type PingRow = z.output<typeof pingRow>
