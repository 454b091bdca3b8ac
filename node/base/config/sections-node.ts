import { isMultiaddr, multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { isIP } from 'node:net'
import { z } from 'zod'
import { cellSchema } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'

/** The sections that Kairos adds. Every key carries its text for the configuration reference. */

/** Blocks over 2 MiB hang a peer's bitswap; the limit can only be lowered. */
export const MAX_BLOCK_BYTES = 2_097_152
const DAG_CBOR = 0x71
const ROLES = ['full', 'light', 'witness', 'relay'] as const

const flag = (initial: boolean, description: string) => z.boolean().default(initial).describe(description)
const count = (initial: number, min: number, max: number, description: string) =>
  z.number().int().min(min).max(max).default(initial).describe(description)
export const addresses = z.array(
  z.string().refine(isAddress, { error: 'a multiaddr such as /ip4/127.0.0.1/tcp/18789' }),
)

export const MIN_RATE_BYTES = 131_072
const TIME = '([01]\\d|2[0-3]):[0-5]\\d'
export const rateHours = z
  .array(z.string().regex(new RegExp(`^${TIME}-(${TIME}|24:00)$`), { error: 'a span such as 08:00-23:00' }))
  .max(24)

export const node = z
  .strictObject({
    role: z.enum(ROLES).default('full').describe('The role of this node; its certificate must grant the role.'),
    cell: cellSchema.default('home').describe('The cell (one operator’s nodes) that this node belongs to.'),
  })
  .prefault({})
  .describe('This node’s place in the mesh.')

export const network = z
  .strictObject({
    listen: addresses
      .default(['/ip4/127.0.0.1/tcp/18789', '/ip4/127.0.0.1/tcp/0/ws'])
      .describe(
        'Addresses to listen on. Browsers need one that ends in /ws. If the list is empty, the node only dials out.',
      ),
    announce: addresses.default([]).describe('Addresses announced to peers instead of the listen addresses.'),
    bootstrap: addresses.default([]).describe('Members to dial at start.'),
    mdns: flag(
      false,
      'Look for members on the local network. If the key is not set, only a shared folder looks, while its home cell is away.',
    ),
    upnp: flag(false, 'Ask the home router by UPnP to forward a port to this node.'),
    upload_rate_bytes: z
      .number()
      .int()
      .min(MIN_RATE_BYTES)
      .exactOptional()
      .describe('Bytes of content that the node sends to all peers in a second. There is no limit by default.'),
    download_rate_bytes: z
      .number()
      .int()
      .min(MIN_RATE_BYTES)
      .exactOptional()
      .describe('Bytes of content that the node receives from all peers in a second. There is no limit by default.'),
    rate_spares_lan: flag(
      false,
      'The two limits do not hold for direct connections on this machine’s own links. A VPN is no such link.',
    ),
    rate_hours: rateHours
      .default([])
      .describe(
        'The spans of local time in which the two limits hold, such as 08:00-23:00. By default they hold all day.',
      ),
    relay: z
      .strictObject({
        enabled: z
          .boolean()
          .exactOptional()
          .describe('If false, the node neither acts as a relay nor makes relay reservations. On by default.'),
        max_reservations: count(
          128,
          1,
          10_000,
          'Maximum number of reservations when this node acts as a relay. The default becomes 2000 in a large mesh.',
        ),
        max_duration_s: count(3600, 1, 86_400, 'Maximum duration of a relayed connection, in seconds.'),
        max_data_bytes: count(
          1_073_741_824,
          1024,
          Number.MAX_SAFE_INTEGER,
          'Maximum number of bytes over one relayed connection.',
        ),
      })
      .prefault({})
      .describe('Circuit relay, for members only.'),
    allow_ranges: z
      .array(z.string().refine(isRange, { error: 'an address range such as 10.0.0.0/8' }))
      .default([])
      .describe('The operator’s own address ranges, which get looser per-address limits. Loopback is always included.'),
    max_connections: count(
      1000,
      1,
      2000,
      'Maximum number of connections, inbound and outbound together. The default becomes 2000 in a large mesh.',
    ),
  })
  .prefault({})
  .describe('Peer-to-peer network.')

export const api = z
  .strictObject({
    host: z.string().min(1).default('127.0.0.1').describe('Address that the HTTP API listens on.'),
    port: count(3333, 0, 65_535, 'Port of the HTTP API; 0 picks a free port.'),
    socket: z
      .string()
      .min(1)
      .default('api.sock')
      .describe('Path of the API’s Unix socket, from the node’s directory; "off" for none.'),
    insecure_listen: flag(false, 'Allow an address other than loopback without TLS.'),
    allow_hosts: z
      .array(z.string().min(1))
      .default([])
      .describe('Additional host names that are allowed in the Host and Origin headers.'),
    cors_origins: z
      .array(z.string().regex(/^(\*|https?:\/\/[a-z0-9.:[\]-]+)$/, 'give an origin such as https://app.example, or *'))
      .default([])
      .describe('Origins of web pages that may call the API with a token (CORS); * allows all.'),
    tls: z
      .strictObject({
        cert: z.string().min(1).describe('File with the certificate chain, PEM.'),
        key: z.string().min(1).describe('File with its key, PEM.'),
      })
      .exactOptional()
      .describe('TLS of the HTTP API.'),
  })
  .prefault({})
  .describe('HTTP API, metrics and health.')

export const phase = z
  .strictObject({
    rate_s: z.number().min(0.2).max(60).default(1).describe('Seconds between two phase reports.'),
    stale_periods: count(3, 1, 100, 'A report expires after this many periods.'),
    light_site: z.boolean().default(true).describe('Whether a light node with a signal counts as a site.'),
  })
  .prefault({})
  .describe('Phase reports.')

export const mesh = z
  .strictObject({
    keep_epochs: z
      .number()
      .int()
      .min(0)
      .max(Number.MAX_SAFE_INTEGER)
      .exactOptional()
      .describe(
        'Number of recent epochs to keep, or 0 for all. The default is 100000, or 64 on a light node. A witness uses mesh.witness_epochs.',
      ),
    witness_epochs: z
      .number()
      .int()
      .min(0)
      .max(Number.MAX_SAFE_INTEGER)
      .exactOptional()
      .describe(
        'Number of recent epochs that a witness keeps, or 0 for all. The default is 5000000, or all if an earlier release set the witness up.',
      ),
    checkpoint: z
      .string()
      .refine(isCheckpoint, { error: 'HEIGHT:CID of an epoch, such as 1200:bafyrei…' })
      .exactOptional()
      .describe(
        `A trusted epoch, as ${kairos('chain status')} prints it. A node catches up from it, and refuses a history without it.`,
      ),
    propose_timeout_s: z
      .number()
      .min(0.1)
      .max(60)
      .default(1)
      .describe('Timeout for a proposal, in seconds. Each failed round adds half of this value.'),
  })
  .prefault({})
  .describe('The chain: epochs that the validators of the mesh agree on.')

export const content = z
  .strictObject({
    path: z.string().min(1).exactOptional().describe('Directory of the blocks; by default `blocks` in storage.path.'),
    quota_bytes: count(
      10_737_418_240,
      0,
      Number.MAX_SAFE_INTEGER,
      'Maximum size of the block store, in bytes. `init` and `join` raise it to half of the disk.',
    ),
    epoch_share: z
      .number()
      .min(0)
      .max(1)
      .default(0.1)
      .describe(
        'Share of the quota for the epochs that a full node pins automatically; unlimited if mesh.keep_epochs is 0.',
      ),
    max_block_bytes: count(MAX_BLOCK_BYTES, 1024, MAX_BLOCK_BYTES, 'Largest block accepted.'),
    scrub_period_s: count(
      2_592_000,
      0,
      315_360_000,
      'The node reads and checks all its blocks once in this many seconds; 0 turns that off.',
    ),
  })
  .prefault({})
  .describe('Content-addressed storage.')

export const pins = z
  .strictObject({
    repair: flag(true, 'Whether this node replaces lost copies while it leads its cell.'),
    rebalance: flag(true, 'Also move pins from the fullest members to those that hold far fewer.'),
    repair_grace_s: count(600, 1, 604_800, 'Seconds that a member can be offline before its copies count as lost.'),
    repair_moves_per_minute: count(600, 1, 1_000_000, 'Maximum number of copies moved per minute.'),
    audit_period_s: count(43_200, 1, 31_536_000, 'Approximate interval between audits of each copy, in seconds.'),
  })
  .prefault({})
  .describe('The agreed pinset.')

export const storage = z
  .strictObject({
    path: z
      .string()
      .min(1)
      .exactOptional()
      .describe('Directory of the database and the blocks; by default the node’s own.'),
  })
  .prefault({})
  .describe('The database.')

function isAddress(text: string): boolean {
  try {
    return isMultiaddr(multiaddr(text)) && text !== '/'
  } catch {
    return false
  }
}

function isCheckpoint(text: string): boolean {
  const [height = '', cid = '', ...rest] = text.split(':')
  if (rest.length > 0 || !/^[1-9]\d{0,15}$/.test(height)) return false
  try {
    return CID.parse(cid).code === DAG_CBOR
  } catch {
    return false
  }
}

function isRange(text: string): boolean {
  const [address = '', bits, ...rest] = text.split('/')
  const width = { 0: -1, 4: 32, 6: 128 }[isIP(address)] ?? -1
  return rest.length === 0 && bits !== undefined && /^\d{1,3}$/.test(bits) && Number(bits) <= width
}
