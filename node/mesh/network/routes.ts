import { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { MIN_RATE_BYTES, rateHours } from '../../base/config/sections-node.ts'
import { defineRoute } from '../../base/http/route.ts'
import { count, nothing, peer } from '../../base/http/shapes.ts'
import { peerRow, pingRow } from './schemas.ts'
import { FOR_OWNERS } from '../../base/http/peer-route.ts'

export const listPeers = defineRoute({
  method: 'GET',
  path: '/api/v1/peers',
  policy: 'read',
  action: 'status.read',
  summary: 'Connected and known members: all of them, or one page if any parameter is given.',
  params: z.strictObject({
    cell: z.string().min(1).max(128).exactOptional().describe('Only the members of this cell'),
    after: z.string().min(1).max(128).exactOptional().describe('`next` of the previous page'),
    limit: z.number().int().min(1).max(10_000).exactOptional().describe('The size of a page; 200 by default'),
  }),
  answers: {
    document: z.object({
      peers: z.array(peerRow),
      total: count.exactOptional().describe('The number of peers on all pages; present in a page'),
      next: z.string().exactOptional().describe('Present if another page follows'),
    }),
  },
})

export const showPeerOverview = defineRoute({
  method: 'GET',
  path: '/api/v1/peers/overview',
  policy: 'read',
  action: 'status.read',
  peers: FOR_OWNERS,
  summary: 'The most notable members, such as absent full nodes, and the number of members in each cell.',
  params: z.strictObject({
    search: z.string().max(256).exactOptional().describe('Only the members whose name or cell contains this text'),
    limit: z.number().int().min(1).max(1000).default(200),
  }),
  answers: {
    document: z.object({
      peers: z.array(peerRow),
      total: count.describe('The number of members that match the search'),
      cells: z.array(z.object({ cell: z.string(), peers: count })).describe('All known members, whatever the search'),
      isLarge: z
        .literal(true)
        .exactOptional()
        .describe('Present in a large mesh, where a node knows only some members'),
    }),
  },
})

export const pingPeer = defineRoute({
  method: 'GET',
  path: '/api/v1/peers/ping',
  policy: 'read',
  waitsFor: 'the peer to answer',
  summary: 'Measures the round-trip time to a peer.',
  params: z.strictObject({
    peer,
    count: z.number().int().min(1).max(1000).default(4),
  }),
  answers: { rows: pingRow },
})

export const connectPeer = defineRoute({
  method: 'POST',
  path: '/api/v1/peers/connect',
  policy: 'admin',
  waitsFor: 'the peer to answer',
  summary: 'Connects to a member by its multiaddr.',
  params: z.strictObject({ address: z.string().min(1).max(1024).describe('Multiaddr, peer id or name') }),
  answers: { document: peerRow },
})

const rate = z
  .int()
  .refine((bytes) => bytes === 0 || bytes >= MIN_RATE_BYTES)
  .exactOptional()
  .describe(`Bytes a second, at least ${MIN_RATE_BYTES}; 0 ends the limit`)

export const changeLimits = defineRoute({
  method: 'POST',
  path: '/api/v1/peers/limits',
  policy: 'admin',
  summary: `Changes the limits on uploads and downloads until the node stops. ${kairos('config set')} stores them too.`,
  params: z.strictObject({
    upload_rate_bytes: rate,
    download_rate_bytes: rate,
    rate_spares_lan: z.boolean().exactOptional(),
    rate_hours: rateHours.exactOptional(),
  }),
  subject: [],
  answers: { document: nothing },
})
