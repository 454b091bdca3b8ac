import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { equals } from 'uint8arrays/equals'
import { kairos } from '../../../protocols/shared/advice.ts'
import { decodeBounded } from '../../../protocols/shared/codec.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { sign, verify } from '../../../protocols/shared/signature.ts'
import { glyph as schema, MAX_GLYPH_BYTES, SCHEMA, type Glyph, type GlyphDraft } from './schema.ts'

const DOMAIN = 'kairos/glyph/1'

interface Block {
  cid: CID
  bytes: Uint8Array
}

/** Checks the CID's codec, so nothing is fetched. @throws {CodedError} E_GLYPH_INVALID */
export function checkIsGlyph({ code }: CID): void {
  if (code !== dagCbor.code) throw invalid('it is a file or a directory')
}

/** @throws {CodedError} E_GLYPH_INVALID */
export async function blockOf(glyph: Glyph): Promise<Block> {
  const bytes = encode(glyph)
  // Make sure that the stored block can be read again.
  glyphIn(bytes)
  return { cid: CID.createV1(dagCbor.code, await sha256.digest(bytes)), bytes }
}

/**
 * Decodes and verifies the glyph in a block from any source.
 *
 * @throws {CodedError} E_GLYPH_INVALID, E_GLYPH_SIGNATURE
 */
export function glyphIn(bytes: Uint8Array): Glyph {
  const parsed = schema.safeParse(inJson(bytes))
  if (!parsed.success) {
    const [issue] = parsed.error.issues
    throw invalid([issue?.path.join('.'), issue?.message].filter(Boolean).join(' '))
  }
  // Only the canonical encoding is accepted, so that signer and verifier work on the same bytes.
  if (!equals(encode(parsed.data), bytes)) throw invalid('its fields are not encoded as the schema requires')
  const { author } = parsed.data
  if (isSigned(parsed.data)) return parsed.data
  throw new CodedError('E_GLYPH_SIGNATURE', `the glyph does not match the signature of its author ${author}`)
}

/**
 * Reads the guidance for a search. It is not shown, so the signature is not checked.
 * @throws {CodedError} E_GLYPH_INVALID
 */
export function guidanceIn(bytes: Uint8Array): string {
  const { guidance } = decoded(bytes)
  return typeof guidance === 'string' ? guidance : ''
}

export async function signed(
  draft: GlyphDraft,
  key: Ed25519PrivateKey,
  { version, previous }: { version: number; previous?: string },
): Promise<Glyph> {
  const author = peerIdFromPrivateKey(key).toString()
  const { signature: _signature, previous: _previous, ...fields } = draft
  const unsigned = { schema: SCHEMA, ...fields, version, author, ...(previous !== undefined && { previous }) }
  const signature = await sign(key, DOMAIN, encode(unsigned))
  return { ...unsigned, signature: signature.toBase64() }
}

/** Whether its author has signed exactly this. */
export function isSigned(draft: GlyphDraft): draft is Glyph {
  const { signature, ...unsigned } = draft
  const key = keyOf(unsigned.author)
  return (
    key !== undefined &&
    signature !== undefined &&
    verify(key, DOMAIN, encode(unsigned), Buffer.from(signature, 'base64'))
  )
}

function keyOf(author: string | undefined): Uint8Array | undefined {
  try {
    const { publicKey } = peerIdFromString(author ?? '')
    return publicKey?.type === 'Ed25519' ? publicKey.raw : undefined
  } catch {
    return undefined
  }
}

/** Links and bytes in unknown fields are written in their DAG-JSON form. */
function encode({ signature, media, ...fields }: GlyphDraft | Omit<Glyph, 'signature'>): Uint8Array {
  try {
    return dagCbor.encode({
      ...(dagJson.parse(JSON.stringify(fields)) as object),
      ...(Array.isArray(media) && { media: dagJson.parse(JSON.stringify(media.map(withLink))) }),
      ...(typeof signature === 'string' && { signature: Uint8Array.from(Buffer.from(signature, 'base64')) }),
    })
  } catch (cause) {
    throw invalid(messageOf(cause), cause)
  }
}

const withLink = ({ cid, ...entry }: { cid: string }) => ({ ...entry, cid: { '/': cid } })

function decoded(bytes: Uint8Array): Record<string, unknown> {
  if (bytes.byteLength > MAX_GLYPH_BYTES)
    throw invalid(`it has ${bytes.byteLength} bytes without its media, the limit is ${MAX_GLYPH_BYTES}`)
  try {
    return Object(decodeBounded('glyph', bytes)) as Record<string, unknown>
  } catch (cause) {
    throw invalid(messageOf(cause), cause)
  }
}

function inJson(bytes: Uint8Array): unknown {
  const { signature, media, ...fields } = decoded(bytes)
  try {
    return {
      ...(JSON.parse(dagJson.stringify(fields)) as object),
      ...(Array.isArray(media) && { media: media.map(withText) }),
      ...(signature instanceof Uint8Array && { signature: signature.toBase64() }),
    }
  } catch (cause) {
    throw invalid(messageOf(cause), cause)
  }
}

function withText({ cid, ...entry }: { cid: CID }) {
  return { ...(JSON.parse(dagJson.stringify(entry)) as object), cid: String(CID.asCID(cid)) }
}

function invalid(why: string, cause?: unknown): CodedError {
  return new CodedError('E_GLYPH_INVALID', `this is not a glyph: ${why}`, {
    hint: `${kairos('glyph ls')} lists the glyphs`,
    cause,
  })
}
