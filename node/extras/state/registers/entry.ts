import { hash } from 'node:crypto'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { bodyCodec, ENTRY_DOMAIN, entryCodec, type EntryBody } from '../../../../protocols/registers/index.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { sign, verifyAside } from '../../../../protocols/shared/signature.ts'

/** A position in the writes of one node under one key. */
export interface Stamp {
  counter: number
  /** Unix milliseconds. */
  time: number
}

/** One signed write. Its values stay in `bytes` until they are read, so that memory holds them once. */
export interface Entry extends Stamp {
  id: string
  space: string
  /** The writer's public key. Ids and keys are hexadecimal. */
  writer: string
  writes: { key: string; isDeletion: boolean; seen: (Stamp & { writer: string })[] }[]
  bytes: Uint8Array
}

export const toHex = (bytes: Uint8Array): string => bytes.toHex()
export const fromHex = (text: string): Uint8Array => Buffer.from(text, 'hex')
export const idOf = (data: Uint8Array | string): string => hash('sha256', data).slice(0, 32)
export const peerOfWriter = (writer: string): string => peerIdOf(fromHex(writer))

export function bodyOf({ bytes }: Pick<Entry, 'bytes'>): EntryBody {
  return bodyCodec.decode(entryCodec.decode(bytes).body)
}

/** This does not check the signature. @throws {CodedError} E_FRAME_* */
export function decodeEntry(bytes: Uint8Array): Entry {
  const { space, writer, counter, time, writes } = bodyOf({ bytes })
  return {
    id: idOf(bytes),
    space: toHex(space),
    writer: toHex(writer),
    counter,
    time,
    writes: writes.map(({ key, value, seen }) => ({
      key,
      isDeletion: value === null,
      seen: seen.map((one) => ({ writer: toHex(one[0]), counter: one[1], time: one[2] })),
    })),
    // A view would keep the whole frame in memory.
    bytes: new Uint8Array(bytes),
  }
}

export async function signEntry(key: Ed25519PrivateKey, fields: EntryBody): Promise<Entry> {
  const body = bodyCodec.encode(fields)
  return decodeEntry(entryCodec.encode({ body, signature: await sign(key, ENTRY_DOMAIN, body) }))
}

export function isSigned({ bytes, writer }: Entry): Promise<boolean> {
  const { body, signature } = entryCodec.decode(bytes)
  return verifyAside(fromHex(writer), ENTRY_DOMAIN, body, signature)
}
