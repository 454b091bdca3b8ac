/** A version is a UnixFS directory of `access`, `head`, `keys.age` and `tree`. The head signs the other three. */
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { z } from 'zod'
import { defineCodec } from '../../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../../protocols/shared/peer-of-key.ts'
import { sign, verify } from '../../../../../protocols/shared/signature.ts'
import { decodeAs, readAccess, roleOf, signed, type Access } from './access.ts'
import { getDirectory, getFile, invalid, putDirectory, putFile, type Get, type Put } from './unixfs.ts'

const DOMAIN = 'kairos/folder-head/1'
const link = z.string().max(128)
const head = z.strictObject({
  format: z.literal(1),
  id: z.string().length(64),
  access: link,
  tree: link,
  counters: z.record(
    z.string().max(64),
    z
      .int()
      .min(1)
      .max(2 ** 40),
  ),
  at: z.int().min(0).max(8e15),
})
const headCodec = defineCodec('folder head', 32_768, head)
const signedCodec = defineCodec('signed folder head', 33_000, signed)

export interface Version {
  cid: string
  id: string
  writer: string
  /** The number of commits that each writer has made. */
  counters: Record<string, number>
  /** The sum of the counters. */
  sequence: number
  /** The writer's time in Unix milliseconds. It is shown to people and decides nothing. */
  at: number
  tree: string
  access: Access
}

export const sumOf = (counters: Record<string, number>): number => Object.values(counters).reduce((a, b) => a + b, 0)

/** Reads a version, and verifies its head and all its access lists. It needs no key. */
export async function readVersion(get: Get, cid: string, id?: string): Promise<Version> {
  const entries = await getDirectory(get, cid)
  const headCid = entries.get('head')
  if (headCid === undefined || entries.size !== 4) throw invalid(`${cid} is not a version of a folder`)
  const { body, signer, signature } = decodeAs(signedCodec, await getFile(get, headCid))
  if (!verify(signer, DOMAIN, body, signature)) throw invalid(`the head of ${cid} has a bad signature`)
  const { tree, counters, at, ...named } = decodeAs(headCodec, body)
  const access = await readAccess(get, named.access)
  if (named.id !== access.hashes[0] || named.id !== (id ?? named.id)) throw invalid(`${cid} belongs to another folder`)
  if (
    entries.get('tree') !== tree ||
    entries.get('access') !== access.cid ||
    entries.get('keys.age') !== access.keyring
  )
    throw invalid(`the entries of ${cid} differ from those that its head signs`)
  const writer = peerIdOf(signer)
  if ((roleOf(access, writer) ?? 'reader') === 'reader')
    throw new CodedError('E_FOLDER_DENIED', `${writer} may not write to the folder`)
  return { cid, id: named.id, writer, counters, sequence: sumOf(counters), at, tree, access }
}

/** Signs a version, and adds one to the writer's counter. */
export async function writeVersion(
  put: Put,
  key: Ed25519PrivateKey,
  { access, tree, counters: before, at }: Pick<Version, 'access' | 'tree' | 'counters' | 'at'>,
): Promise<Version> {
  const writer = peerIdOf(key.publicKey.raw)
  const id = access.hashes[0]!
  const counters = { ...before, [writer]: (before[writer] ?? 0) + 1 }
  const body = headCodec.encode({ format: 1, id, access: access.cid, tree, counters, at: Math.floor(at) })
  const encoded = signedCodec.encode({ body, signer: key.publicKey.raw, signature: await sign(key, DOMAIN, body) })
  const entries = { access: access.cid, head: await putFile(put, encoded), 'keys.age': access.keyring, tree }
  const cid = await putDirectory(put, Object.entries(entries))
  return { cid, id, writer, counters, sequence: sumOf(counters), at, tree, access }
}

/** Tells whether `next` has all the access lists of `previous`. */
export const continuesAccess = (previous: Version, next: Version): boolean =>
  previous.access.hashes.every((hash, index) => next.access.hashes[index] === hash)

/** A newer access list outranks more commits, because a removed writer can still sign heads under an older list. */
export const newestFirst = (a: Version, b: Version): number =>
  b.access.hashes.length - a.access.hashes.length || b.sequence - a.sequence

/**
 * Refuses a version with an older or forked access list, or one that does more than add one to its writer's counter. A
 * writer that could set other counters could use up an owner's, and so prevent its own removal.
 */
export function checkSuccessor(previous: Version, next: Version): void {
  if (!continuesAccess(previous, next)) throw invalid('the version has an older or forked access list')
  const hasFallen = Object.entries(previous.counters).some(([writer, count]) => (next.counters[writer] ?? 0) < count)
  if (hasFallen || next.sequence <= previous.sequence) throw invalid('the version is older than the one it replaces')
  if (
    next.sequence !== previous.sequence + 1 ||
    next.counters[next.writer] !== (previous.counters[next.writer] ?? 0) + 1
  )
    throw invalid("the version must add one to its writer's counter, and change no other")
}
