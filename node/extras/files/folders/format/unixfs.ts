/** The small part of UnixFS that a folder uses: flat directories, and files with one level of raw leaves. */
import { hash } from 'node:crypto'
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { CodedError } from '../../../../../protocols/shared/errors.ts'

/** Returns the bytes of a block, checked against its hash. */
export interface Get {
  (cid: CID): Promise<Uint8Array>
  /** The caller keeps nothing of these bytes, so their memory may be freed. */
  release?: ((bytes: Uint8Array) => void) | undefined
}
export type Put = (cid: CID, bytes: Uint8Array) => Promise<void>

export interface Blocks {
  get: Get
  put: Put
}

const RAW = 0x55
const LEAF_BYTES = 1_048_576
const MAX_LEAVES = 17

export const invalid = (message: string): CodedError => new CodedError('E_FOLDER_INVALID', message)

const cidOf = (codec: number, bytes: Uint8Array): CID =>
  CID.createV1(codec, createDigest(0x12, hash('sha256', bytes, 'buffer')))

function parseCid(text: string): CID {
  try {
    return CID.parse(text)
  } catch {
    throw invalid('the folder has a malformed link')
  }
}

export async function putBlock(put: Put, codec: number, bytes: Uint8Array): Promise<CID> {
  const cid = cidOf(codec, bytes)
  await put(cid, bytes)
  return cid
}

function linksIn(bytes: Uint8Array): dagPb.PBLink[] {
  try {
    return dagPb.decode(bytes).Links
  } catch {
    throw invalid('the folder has a block that is not UnixFS')
  }
}

export async function putFile(put: Put, bytes: Uint8Array): Promise<string> {
  if (bytes.length <= LEAF_BYTES) return String(await putBlock(put, RAW, bytes))
  const leaves = Array.from({ length: Math.ceil(bytes.length / LEAF_BYTES) }, (_, index) =>
    bytes.subarray(index * LEAF_BYTES, (index + 1) * LEAF_BYTES),
  )
  const Links = await Promise.all(
    leaves.map(async (leaf) => ({ Hash: await putBlock(put, RAW, leaf), Name: '', Tsize: leaf.length })),
  )
  const Data = new UnixFS({ type: 'file', blockSizes: leaves.map((leaf) => BigInt(leaf.length)) }).marshal()
  return String(await putBlock(put, dagPb.code, dagPb.encode({ Data, Links })))
}

export async function leavesOf(get: Get, file: string): Promise<CID[]> {
  const cid = parseCid(file)
  if (cid.code === RAW) return [cid]
  const links = linksIn(await get(cid))
  if (links.length > MAX_LEAVES || links.some(({ Hash }) => Hash.code !== RAW))
    throw invalid('the folder has a piece that is too large')
  return links.map(({ Hash }) => Hash)
}

export async function getLeaves(get: Get, file: string): Promise<Uint8Array[]> {
  return Promise.all((await leavesOf(get, file)).map((leaf) => get(leaf)))
}

export async function getFile(get: Get, file: string): Promise<Uint8Array> {
  const leaves = await getLeaves(get, file)
  return leaves.length === 1 ? leaves[0]! : Buffer.concat(leaves)
}

export async function putDirectory(put: Put, entries: Iterable<readonly [name: string, cid: string]>): Promise<string> {
  const Links = Array.from(new Map(entries), ([Name, cid]) => ({ Name, Hash: parseCid(cid), Tsize: 0 }))
  // The codec encodes both names for each comparison, and needs few of them if the links are in order already.
  Links.sort((a, b) => (a.Name < b.Name ? -1 : 1))
  const node = dagPb.prepare({ Data: new UnixFS({ type: 'directory' }).marshal(), Links })
  return String(await putBlock(put, dagPb.code, dagPb.encode(node)))
}

export async function getEntry(get: Get, directory: string, name: string): Promise<string | undefined> {
  const link = linksIn(await get(parseCid(directory))).find(({ Name }) => Name === name)
  return link?.Hash.toString()
}

export async function getDirectory(get: Get, directory: string): Promise<Map<string, string>> {
  return new Map(linksIn(await get(parseCid(directory))).map(({ Name, Hash }) => [Name ?? '', String(Hash)]))
}
