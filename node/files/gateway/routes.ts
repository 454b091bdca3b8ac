import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { cidPath, nothing } from '../../base/http/shapes.ts'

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

export const listPublic = defineRoute({
  method: 'GET',
  path: '/api/v1/gateway/pins',
  policy: 'read',
  action: 'pin.public',
  summary: 'Lists the public pins that the gateway of this node serves. The list is empty if the gateway is off.',
  params: nothing,
  answers: {
    rows: z
      .object({
        cid: z.string(),
        name: z.string(),
        url: z.string(),
        blocks: z.number().int().describe('The public blocks that the gateway has found so far'),
        problem: z.string().nullable().describe('Why some blocks of the pin are not served'),
      })
      .meta({ id: 'PublicPinRow' }),
  },
})
