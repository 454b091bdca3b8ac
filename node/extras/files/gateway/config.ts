import { z } from 'zod'

const hostName = z.string().regex(/^[a-z0-9-]+(\.[a-z0-9-]+)*$/, 'give a host name in lower case, without a port')
const file = z.string().min(1).exactOptional()

export const section = z
  .strictObject({
    host: z.string().min(1).default('127.0.0.1').describe('Address of the gateway; 0.0.0.0 for all interfaces.'),
    port: z.number().int().min(1).max(65_535).exactOptional().describe('Port of the gateway; disabled by default.'),
    serve: z
      .enum(['public', 'all'])
      .default('public')
      .describe('Serve only public pins, or all content of the mesh; `all` is accepted on loopback only.'),
    domain: hostName.exactOptional().describe('Sites are served at CID.ipfs.DOMAIN, in addition to localhost.'),
    https: z
      .boolean()
      .default(false)
      .describe(
        'Serve `domain`, its sites and its functions on the public port of `https.url`, with that port’s certificates.',
      ),
    allow_hosts: z.array(hostName).default([]).describe('Further host names under which /ipfs/CID is served.'),
    url: z
      .string()
      .refine((text) => /^https?:\/\/[^/?#@]+\/?$/.test(text) && URL.canParse(text), 'give https://HOST[:PORT]')
      .exactOptional()
      .describe('The address at which others reach the gateway, if a proxy or a router is in front of it.'),
    tls: z
      .strictObject({
        cert: file.describe('PEM file with the certificate chain. With TLS the gateway also speaks HTTP/2.'),
        key: file.describe('PEM file with the private key.'),
      })
      .prefault({})
      .describe('TLS for the gateway.'),
  })
  .refine(({ serve, host }) => serve === 'public' || /^(127(\.\d+){3}|::1|localhost)$/.test(host), {
    path: ['serve'],
    error: '`all` serves private content without a token, so gateway.host must be a loopback address',
  })
  .refine(({ serve, https }) => serve === 'public' || !https, {
    path: ['serve'],
    error: '`all` serves private content without a token, so it cannot be combined with gateway.https',
  })
  .prefault({})
  .describe('The IPFS gateway.')

export type GatewayConfig = z.output<typeof section>
