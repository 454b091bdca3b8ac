/** Version 1 of the age file format, for X25519 recipients. A folder's files are cut into pieces that fit in memory. */
import * as crypto from 'node:crypto'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sharedSecret, type Identity } from './age-keys.ts'
import { CHUNK_BYTES, chunkNonce, damaged, openChunks, TAG_BYTES } from './age-stream.ts'

const INTRO = 'age-encryption.org/v1'
const MAX_HEADER_BYTES = 16_384
const CIPHER = 'chacha20-poly1305'
const ZERO_NONCE = Buffer.alloc(12)

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64').replace(/=+$/, '')

/** Node tries each raw key as a key object first, and pays for an exception. */
const keyOf = (bytes: Uint8Array): crypto.KeyObject => crypto.createSecretKey(bytes)

/** HKDF-SHA-256 with one block of output. */
export const derive = (secret: Uint8Array, salt: Uint8Array, info: string): Buffer =>
  Buffer.from(crypto.hkdfSync('sha256', keyOf(secret), salt, info, 32))

const wrappingKey = (shared: Uint8Array, share: Uint8Array, recipient: Uint8Array): crypto.KeyObject =>
  keyOf(derive(shared, Buffer.concat([share, recipient]), `${INTRO}/X25519`))
const macOf = (fileKey: Uint8Array, header: string): Buffer =>
  crypto
    .createHmac('sha256', keyOf(derive(fileKey, Buffer.alloc(0), 'header')))
    .update(header)
    .digest()

function fromBase64(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64')
  if (base64(bytes) !== text) throw damaged('has a malformed header')
  return bytes
}

function seal(key: crypto.KeyObject, nonce: Uint8Array, plain: Uint8Array): Buffer[] {
  const cipher = crypto.createCipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES })
  return [cipher.update(plain), cipher.final(), cipher.getAuthTag()]
}

function open(key: crypto.KeyObject, nonce: Uint8Array, sealed: Uint8Array): Buffer | undefined {
  if (sealed.length < TAG_BYTES) return undefined
  const cipher = crypto.createDecipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES })
  cipher.setAuthTag(sealed.subarray(-TAG_BYTES))
  const plain = cipher.update(sealed.subarray(0, -TAG_BYTES))
  try {
    cipher.final()
    return plain
  } catch {
    return undefined
  }
}

/** Encrypts a payload. A key must be used for only one. */
export function sealChunks(payloadKey: Uint8Array, plain: Uint8Array): Buffer[] {
  const [key, chunks] = [keyOf(payloadKey), Math.max(1, Math.ceil(plain.length / CHUNK_BYTES))]
  return Array.from({ length: chunks }, (_, index) =>
    seal(key, chunkNonce(index, index === chunks - 1), plain.subarray(index * CHUNK_BYTES, (index + 1) * CHUNK_BYTES)),
  ).flat()
}

/** Returns memory of this length, with any content. */
export type Allocate = (length: number) => Buffer

/** @param mark - the arguments of a first stanza that has no body */
export const encrypt = (plain: Uint8Array, recipients: readonly Uint8Array[], mark?: string): Buffer =>
  encryptWithKey(plain, recipients, mark).file

/** Also returns the payload key, which opens this file alone. */
export function encryptWithKey(
  plain: Uint8Array,
  recipients: readonly Uint8Array[],
  mark?: string,
  allocate?: Allocate,
): { file: Buffer; key: Buffer } {
  const fileKey = crypto.randomBytes(16)
  const stanzas = recipients.map((recipient) => {
    const { privateKey, publicKey } = crypto.generateKeyPairSync('x25519')
    const share = Buffer.from(publicKey.export({ format: 'jwk' }).x!, 'base64url')
    const body = seal(wrappingKey(sharedSecret(privateKey, recipient), share, recipient), ZERO_NONCE, fileKey)
    return `-> X25519 ${base64(share)}\n${base64(Buffer.concat(body))}\n`
  })
  if (mark !== undefined) stanzas.unshift(`-> ${mark}\n\n`)
  const header = `${INTRO}\n${stanzas.join('')}---`
  const nonce = crypto.randomBytes(16)
  const head = Buffer.from(`${header} ${base64(macOf(fileKey, header))}\n`)
  const key = derive(fileKey, nonce, 'payload')
  return { file: joined([head, nonce], sealChunks(key, plain), allocate), key }
}

/** Frees a buffer that is large and has no other content. Left to V8, a stream of them would keep its collector busy. */
export function free({ buffer, length }: Uint8Array): void {
  if (length >= CHUNK_BYTES && length === buffer.byteLength) (buffer as ArrayBuffer).transfer?.(0)
}

function joined(start: Uint8Array[], chunks: Uint8Array[], allocate: Allocate = Buffer.allocUnsafe): Buffer {
  const parts = [...start, ...chunks]
  const all = allocate(parts.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const part of parts) {
    all.set(part, at)
    at += part.length
  }
  chunks.forEach(free)
  return all
}

interface Stanza {
  share: Buffer
  body: Buffer
}

/** Returns the X25519 stanzas. Those of other types are checked and passed over. */
function parseStanzas(lines: string[]): Stanza[] {
  if (lines[0] !== INTRO || lines.length < 3) throw damaged('has a malformed header')
  const stanzas: Stanza[] = []
  for (let at = 1; at < lines.length;) {
    const first = lines[at++]!
    if (!/^->( [!-~]+)+$/.test(first)) throw damaged('has a malformed header')
    let text = ''
    while (lines[at]?.length === 64) text += lines[at++]
    const last = lines[at++]
    if (last === undefined || last.length > 64) throw damaged('has a malformed header')
    const body = fromBase64(text + last)
    const [, type, ...rest] = first.split(' ')
    if (type !== 'X25519') continue
    const share = fromBase64(rest[0] ?? '')
    if (rest.length !== 1 || share.length !== 32 || body.length !== 32) throw damaged('has a malformed header')
    stanzas.push({ share, body })
  }
  return stanzas
}

function unwrap(stanzas: Stanza[], identities: readonly Identity[]): Buffer {
  for (const { key, recipient } of identities)
    for (const { share, body } of stanzas) {
      let shared: Buffer
      try {
        shared = sharedSecret(key, share)
      } catch {
        throw damaged('has a malformed header')
      }
      const fileKey = open(wrappingKey(shared, share, recipient), ZERO_NONCE, body)
      if (fileKey !== undefined) return fileKey
    }
  throw new CodedError('E_FOLDER_KEY', 'the key does not open this folder')
}

/** The identities to try, or the file's payload key in base64url. */
export type Keys = readonly Identity[] | string

/** Reads only a file's header. @returns the key that opens this file alone, and the offset of its payload */
export function payloadOf(bytes: Uint8Array, keys: Keys): { key: Buffer; start: number } {
  const file = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const end = file.subarray(0, MAX_HEADER_BYTES).indexOf('\n--- ')
  const nonceAt = end + 49
  if (end < 0 || file[nonceAt - 1] !== 10 || file.length < nonceAt + 16 + TAG_BYTES) throw damaged('is incomplete')
  if (typeof keys === 'string') return { key: Buffer.from(keys, 'base64url'), start: nonceAt + 16 }
  const header = file.toString('latin1', 0, end)
  const mac = fromBase64(file.toString('latin1', end + 5, nonceAt - 1))
  const fileKey = unwrap(parseStanzas(header.split('\n')), keys)
  if (!crypto.timingSafeEqual(mac, macOf(fileKey, `${header}\n---`))) throw damaged('has an altered header')
  return { key: derive(fileKey, file.subarray(nonceAt, nonceAt + 16), 'payload'), start: nonceAt + 16 }
}

/** @throws {CodedError} E_FOLDER_KEY if no identity fits, and E_FOLDER_INVALID if the file is damaged */
export function decrypt(bytes: Uint8Array, keys: Keys): Buffer {
  return joined([], decryptChunks(bytes, keys))
}

/** As `decrypt`, without joining the chunks. */
export function decryptChunks(bytes: Uint8Array, keys: Keys): Uint8Array[] {
  const payload = payloadOf(bytes, keys)
  const key = keyOf(payload.key)
  return openChunks(bytes.subarray(payload.start), (nonce, sealed) => open(key, nonce, sealed))
}
