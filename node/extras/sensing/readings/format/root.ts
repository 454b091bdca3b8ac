import { z } from 'zod'
import { defineCodec } from '../../../../../protocols/shared/codec.ts'
import { bytes } from '../../../../../protocols/shared/fields.ts'
import { SIGNAL_NAME } from '../../../../../protocols/signals/index.ts'
import { MAX_KEEP_S } from '../../../../../protocols/readings/limits.ts'
import { branchEntry, link } from './tree.ts'

/** The site signs `bodyOf(root)` under this domain. */
export const ROOT_DOMAIN = 'kairos/readings-root/1'
export const MAX_ROOT_BYTES = 262_144

const word = z.string().min(1).max(128)

/** How a site measures and keeps a signal. */
export const terms = z.strictObject({
  signal: z.string().regex(SIGNAL_NAME),
  /** Null for a level. */
  rhythmHz: z.number().min(1e-8).max(1e5).nullable(),
  slotS: z.number().min(1).max(1e9),
  phases: z.boolean(),
  keepS: z.number().min(1).max(MAX_KEEP_S),
  /** The other cells that keep a copy. */
  hosts: z.array(z.string().regex(/^[a-z0-9][a-z0-9-]{0,31}$/)).max(2),
})
export type Terms = z.output<typeof terms> & { hasSeries?: true }

const body = terms.extend({
  /** A record has version 2 from its first series on. */
  v: z.literal([1, 2]),
  mesh: word,
  cell: word,
  /** The site's peer id, its raw ed25519 key and its name. The cell checks all three against its certificate. */
  site: word,
  key: bytes(32),
  siteName: word,
  previous: link.nullable(),
  /** When the site handed this root in, by the clock of its cell. */
  atMs: z.int().min(0).max(8.64e15),
  /** The years. There are none until the first readings are handed in. */
  entries: z.array(branchEntry).max(1024),
})
export type RootBody = z.output<typeof body>

const root = body.extend({ signature: bytes(64) })
export type Root = z.output<typeof root>

export const rootCodec = defineCodec('root of readings', MAX_ROOT_BYTES, root)
const bodyCodec = defineCodec('root of readings', MAX_ROOT_BYTES, body)

export function bodyOf(given: RootBody & { signature?: Uint8Array }): Uint8Array {
  const { signature: _, ...signed } = given
  return bodyCodec.encode(signed)
}

/** The key of a record in the feature map `readings` of its cell, whose value has the CID of the root in `root`. */
export function recordKey(signal: string, site: string): string {
  return `${signal}/${site}`
}

/** Returns when the segments expire that a root adds. */
export function expiryOf({ atMs, keepS }: Pick<Root, 'atMs' | 'keepS'>): number {
  return atMs + Math.ceil(1000 * keepS)
}
