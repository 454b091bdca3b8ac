import { isIP } from 'node:net'
import { z } from 'zod'
import type { Config } from '../../../base/config/schema.ts'
import { addresses } from '../../../base/config/sections-node.ts'

const urls = z
  .array(z.string().refine((text) => /^https?:\/\/[^?#]+$/.test(text) && URL.canParse(text), 'give https://HOST'))
  .max(16)
  .default([])

function isResolver(text: string): boolean {
  const [, v4, v6, port] = /^(?:([\d.]+)|\[(.+)\]):(\d{1,5})$/.exec(text) ?? []
  if (port === undefined) return text === 'system' || isIP(text) !== 0
  return isIP(v4 ?? v6!) === (v4 === undefined ? 6 : 4) && Number(port) > 0 && Number(port) < 65_536
}

const matching = (pattern: RegExp, example: string) =>
  addresses
    .max(32)
    .refine((all) => all.every((one) => pattern.test(one)), `give addresses such as ${example}`)
    .default([])

const peer = z
  .strictObject({
    listen: matching(/^\/ip[46]\/[^/]+\/tcp\/\d+$/, '/ip4/0.0.0.0/tcp/4001').describe(
      'TCP addresses of the public peer. The peer is off while the list is empty.',
    ),
    announce: matching(/^\/(ip[46]|dns[46]?)\/[^/]+\/tcp\/\d+$/, '/dns4/ipfs.example/tcp/4001').describe(
      'Addresses that the public peer announces instead of its listen addresses.',
    ),
    bootstrap: matching(
      /^\/(dnsaddr\/[^/]+|(ip[46]|dns[46]?)\/[^/]+\/tcp\/\d+)\/p2p\/\w+$/,
      '/ip4/192.0.2.1/tcp/4001/p2p/PEER or /dnsaddr/HOST/p2p/PEER',
    ).describe('Peers through which the public peer finds a DHT. Nothing is announced while the list is empty.'),
    dht: z
      .string()
      .regex(/^(\/[\w.-]+)+$/, 'give a protocol such as /ipfs/lan/kad/1.0.0')
      .default('/ipfs/kad/1.0.0')
      .describe('The protocol of that DHT. Kubo speaks /ipfs/lan/kad/1.0.0 within a private network.'),
    max_announced_blocks: z
      .int()
      .min(0)
      .max(500_000)
      .default(100_000)
      .describe('The most files, directories and chunks that the peer announces besides the roots of the public pins.'),
    max_connections: z.int().min(1).max(1024).default(64).describe('The most connections that the peer accepts.'),
    upload_rate_bytes: z
      .int()
      .min(131_072)
      .default(10_485_760)
      .describe('Bytes of content that the public peer sends to all other peers in a second.'),
  })
  .prefault({})
  .describe('A second libp2p identity that announces and serves the public pins to any IPFS node.')

export const section = z
  .strictObject({
    gateways: urls.describe('Trustless gateways from which `pin add --outside` fetches, in this order.'),
    routers: urls.describe('Routers (routing v1) that are asked for further gateways, and for IPNS records.'),
    resolvers: z
      .array(z.string().refine(isResolver, 'give an IP address with an optional port, or `system`'))
      .max(8)
      .default([])
      .describe('DNS resolvers for DNSLink, as IP[:PORT] or `system`. DNSLink is off while the list is empty.'),
    peer,
  })
  .prefault({})
  .describe('IPFS outside the mesh. Nobody is contacted by default.')

export type IpfsConfig = z.output<typeof section>

/** Returns this section for the other features that face outside IPFS. */
export const ipfsConfigOf = (config: Config): IpfsConfig => (config as Config & { ipfs: IpfsConfig }).ipfs
