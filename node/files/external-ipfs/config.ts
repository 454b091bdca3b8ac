import { z } from 'zod'

const urls = z
  .array(z.string().refine((text) => /^https?:\/\/[^?#]+$/.test(text) && URL.canParse(text), 'give https://HOST'))
  .max(16)
  .default([])

export const section = z
  .strictObject({
    gateways: urls.describe('Trustless gateways from which `pin add --outside` fetches, in this order.'),
    routers: urls.describe('Routers (routing v1) that are asked for further gateways, and for IPNS records.'),
  })
  .prefault({})
  .describe('IPFS sources outside the mesh. None is contacted by default.')

export type IpfsConfig = z.output<typeof section>
