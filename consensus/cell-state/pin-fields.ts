import { base32 } from 'multiformats/bases/base32'
import { base58btc } from 'multiformats/bases/base58'
import { z } from 'zod'
import { peerIdSchema, text, whole } from './fields.ts'
import {
  MAX_MEMBERS,
  MAX_METADATA_BYTES,
  MAX_METADATA_KEYS,
  MAX_ORIGINS,
  MAX_ORIGINS_CHARS,
  MAX_PIN_CID_CHARS,
} from './limits.ts'

/** Requests one copy on every member, including members that join later. */
export const EVERYWHERE = -1

export const pinCidSchema = z.string().refine(isPinCid, 'must be a CID, version 0 or version 1 in base32')
/** 1–64 copies, or EVERYWHERE. */
export const copiesSchema = z
  .int()
  .min(EVERYWHERE)
  .max(MAX_MEMBERS)
  .refine((value) => value !== 0, 'must not be 0')
export const metadataSchema = z
  .record(text(64).min(1), text(MAX_METADATA_BYTES))
  .refine((metadata) => Object.keys(metadata).length <= MAX_METADATA_KEYS, `has over ${MAX_METADATA_KEYS} keys`)
  .refine((metadata) => bytesIn(metadata) <= MAX_METADATA_BYTES, `has over ${MAX_METADATA_BYTES} bytes`)
/** Origins are plain text here. The proposer and the dialler check that they are multiaddresses. */
export const originsSchema = z
  .array(z.string().regex(/^\/[\x21-\x7e]{1,255}$/, 'must be a multiaddress'))
  .max(MAX_ORIGINS)
  .refine((origins) => origins.join('').length <= MAX_ORIGINS_CHARS, `has over ${MAX_ORIGINS_CHARS} characters`)
export const pinNameSchema = text(255)
export const pinModeSchema = z.enum(['recursive', 'direct'])
export const prioritySchema = z.int().min(0).max(9)

function bytesIn(metadata: Record<string, string>): number {
  return Object.entries(metadata).reduce((sum, pair) => sum + Buffer.byteLength(pair.join('')), 0)
}

/**
 * The request for one pin. An absent field keeps the pin's value, or takes the default: no name, recursive, min 2 and
 * max 3 copies (fewer while the cell is too small), no expiry, priority 0.
 *
 * `min`, `max`: copies, failure domains count once towards min; `allocations`: peer ids that come first; `expires`:
 * Unix milliseconds, null for never; `owner`: peer id of the node that was asked; `created`: for a pin that is brought
 * over from elsewhere, and never later than the state's time.
 */
export const pinSpecSchema = z
  .strictObject({
    cid: pinCidSchema,
    name: pinNameSchema.exactOptional(),
    mode: pinModeSchema.exactOptional(),
    min: copiesSchema.exactOptional(),
    max: copiesSchema.exactOptional(),
    allocations: z.array(peerIdSchema).max(MAX_MEMBERS).exactOptional(),
    expires: whole.nullable().exactOptional(),
    metadata: metadataSchema.exactOptional(),
    origins: originsSchema.exactOptional(),
    owner: peerIdSchema,
    priority: prioritySchema.exactOptional(),
    created: whole.exactOptional(),
  })
  .refine(
    ({ min, max }) => min === undefined || max === undefined || isAtMost(min, max),
    'has a minimum above its maximum',
  )
export type PinSpec = z.infer<typeof pinSpecSchema>

function isAtMost(min: number, max: number): boolean {
  return max === EVERYWHERE || (min !== EVERYWHERE && min <= max)
}

const FORM = /^(Qm[1-9A-HJ-NP-Za-km-z]{44}|b[a-z2-7]+)$/
const SHA2_256 = 0x12

/**
 * Whether a text is a CID in its one spelling: version 0 in base58, version 1 in lower-case base32, numbers in their
 * shortest form. Which codecs and hashes there are is not looked at, since releases differ in it.
 */
export function isPinCid(value: string): boolean {
  if (value.length > MAX_PIN_CID_CHARS || !FORM.test(value)) return false
  try {
    return value.startsWith('b') ? isVersion1(base32.decode(value)) : isVersion0(base58btc.baseDecode(value))
  } catch {
    return false
  }
}

function isVersion0(bytes: Uint8Array): boolean {
  return bytes.byteLength === 34 && bytes[0] === SHA2_256 && bytes[1] === 32
}

function isVersion1(bytes: Uint8Array): boolean {
  if (bytes[0] !== 1) return false
  const hash = afterVarint(bytes, 1)
  const length = afterVarint(bytes, hash)
  const digest = afterVarint(bytes, length)
  return digest === length + 1 && bytes.byteLength - digest === bytes[length]
}

/** @throws RangeError for a number that is cut off, over 9 bytes, or not in its shortest form (multiformats varint) */
function afterVarint(bytes: Uint8Array, start: number): number {
  let at = start
  while (bytes[at]! >= 0x80 && at < start + 9) at++
  const last = bytes[at]
  if (last === undefined || last >= 0x80 || (last === 0 && at > start)) throw new RangeError('bad varint')
  return at + 1
}
