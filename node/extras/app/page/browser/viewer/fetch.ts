/** Fetches the manifest and the pieces of a link, and accepts only what the address vouches for. */
import { chacha20poly1305 } from '@noble/ciphers/chacha.js'
import { base32 } from 'multiformats/bases/base32'
import { base64url } from 'multiformats/bases/base64'
import { equals } from 'multiformats/bytes'
import { openChunks } from '../../../../../base/age/age-stream.ts'
import type { Manifest } from '../../../../files/folders/format/link.ts'
import { ViewerError, type Word } from './words.ts'

/** Messengers sometimes take the punctuation after a link for a part of it. */
const ADDRESS = /^\/s\/(bafkrei[a-z2-7]{52})#([\w-]{43})(?![\w-])/
const HASH_BYTES = 32
const PAUSES_MS = [500, 2000]
/** A connection that delivers nothing for this long counts as lost. */
const SILENCE_MS = 60_000

export interface Link {
  cid: string
  key: string
}

export function linkIn({ pathname, hash }: Location): Link {
  const [, cid, key] = ADDRESS.exec(pathname + hash) ?? []
  if (cid === undefined || key === undefined) throw new ViewerError('cut')
  return { cid, key }
}

async function fetchOnce(path: string): Promise<Uint8Array<ArrayBuffer>> {
  const silence = new AbortController()
  const wait = () => setTimeout(() => silence.abort(), SILENCE_MS)
  let [timer, ifBroken]: [ReturnType<typeof wait>, Word] = [wait(), 'offline']
  try {
    const answer = await fetch(path, { signal: silence.signal })
    if (!answer.ok) throw new ViewerError(answer.status === 410 ? 'ended' : 'unavailable')
    if (navigator.onLine) ifBroken = 'unavailable'
    const chunks: Uint8Array[] = []
    for (const reader = answer.body!.getReader(); ;) {
      const { done, value } = await reader.read()
      if (done) return joined(chunks)
      chunks.push(value)
      clearTimeout(timer)
      timer = wait()
    }
  } catch (error) {
    throw error instanceof ViewerError ? error : new ViewerError(navigator.onLine ? ifBroken : 'offline')
  } finally {
    clearTimeout(timer)
  }
}

async function fetchPart({ cid }: Link, part: 'manifest' | number): Promise<Uint8Array<ArrayBuffer>> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await fetchOnce(`/s/${cid}/${part}`)
    } catch (error) {
      if ((error as ViewerError).word === 'ended' || attempt === PAUSES_MS.length) throw error
      await new Promise((resolve) => setTimeout(resolve, PAUSES_MS[attempt]))
    }
  }
}

function joined(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0))
  parts.reduce((at, part) => (whole.set(part, at), at + part.length), 0)
  return whole
}

function decrypt(payload: Uint8Array, key: string, ifWrong: Word): Uint8Array<ArrayBuffer> {
  try {
    const secret = base64url.baseDecode(key)
    return joined(openChunks(payload, (nonce, sealed) => chacha20poly1305(secret, nonce).decrypt(sealed)))
  } catch {
    throw new ViewerError(ifWrong)
  }
}

async function requireHash(bytes: Uint8Array<ArrayBuffer>, hash: Uint8Array): Promise<void> {
  if (!equals(new Uint8Array(await crypto.subtle.digest('SHA-256', bytes)), hash)) throw new ViewerError('damaged')
}

export async function fetchManifest(link: Link): Promise<Manifest> {
  const sealed = await fetchPart(link, 'manifest')
  await requireHash(sealed, base32.decode(link.cid).subarray(-HASH_BYTES))
  const manifest = JSON.parse(new TextDecoder().decode(decrypt(sealed, link.key, 'wrongKey'))) as Manifest
  if (manifest.v !== 1) throw new ViewerError('unsupported')
  return manifest
}

/** Everybody who has the link knows a piece's key, so only the hash proves that the piece is the sender's. */
export async function fetchPiece(link: Link, { pieces }: Manifest, index: number): Promise<Uint8Array<ArrayBuffer>> {
  const [key, hash, start] = pieces[index]!
  const plain = decrypt((await fetchPart(link, index)).subarray(start), key, 'damaged')
  await requireHash(plain, base64url.baseDecode(hash))
  return plain
}
