import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { cidPath, nothing } from '../../../base/http/shapes.ts'

export const showGatewayUrl = defineRoute({
  method: 'GET',
  path: '/api/v1/gateway/url',
  policy: 'read',
  action: 'pin.public',
  summary: 'Returns the address of content on the gateway. A published name has an address that never changes.',
  params: z.strictObject({ path: cidPath }),
  answers: {
    document: z
      .object({
        url: z.string().describe('The address for browsers, at which a site has an origin of its own'),
        pathUrl: z.string().describe('The address for other programs, of the form /ipfs/CID'),
        isStable: z.boolean().describe('Whether the address follows a name'),
      })
      .meta({ id: 'GatewayUrlDocument' }),
  },
})

const announcement = z
  .object({
    peers: z.number().int().describe('The peers of the DHT that were sent the last record; 0 if it is not announced'),
    problem: z.string().nullable().describe('Why the last attempt has failed, or why none is made'),
    waiting: z.number().int().exactOptional().describe('The blocks of the pin that are still to be announced, if any'),
    omitted: z.number().int().exactOptional().describe('The blocks beyond ipfs.peer.max_announced_blocks, if any'),
  })
  .meta({ id: 'Announcement' })
export type Announcement = z.output<typeof announcement>

export const listPublic = defineRoute({
  method: 'GET',
  path: '/api/v1/gateway/pins',
  policy: 'read',
  action: 'pin.public',
  summary:
    'Lists the public pins that the gateway or the public peer of this node serves. It is empty if both are off.',
  params: nothing,
  answers: {
    rows: z
      .object({
        cid: z.string(),
        name: z.string(),
        url: z.string().describe('The address on the gateway, or ipfs://CID if only the public peer is on'),
        blocks: z.number().int().describe('The public blocks that the gateway has found so far'),
        problem: z.string().nullable().describe('Why some blocks of the pin are not served'),
        announcement: announcement.exactOptional().describe('Present if the public peer is on'),
      })
      .meta({ id: 'PublicPinRow' }),
  },
})
