import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import * as dagPb from '@ipld/dag-pb'
import { murmur364 } from '@multiformats/murmur3'
import { CID } from 'multiformats/cid'
import { decodeNode, type UnixFsNode } from '../../../files/content/index.ts'
import { HttpError, type Blocks, type Target } from './answer.ts'

const DECODERS: ReadonlyMap<number, (bytes: Uint8Array) => unknown> = new Map<number, (bytes: Uint8Array) => unknown>([
  [dagCbor.code, dagCbor.decode],
  [dagJson.code, dagJson.decode],
])

/** A public directory has no entry of this name. Only this error makes the rules of `_redirects` apply. */
export class NoLink extends HttpError {
  constructor(name: string, parent: CID) {
    super(404, `no link named ${JSON.stringify(name)} under ${parent}`)
  }
}

/** Follows a path through UnixFS directories and IPLD documents, and keeps the blocks that prove it. */
export async function resolve(root: CID, segments: readonly string[], { get, signal }: Blocks): Promise<Target> {
  const target: Target = { cid: root, roots: [root], proof: [], isInsideBlock: false }
  const read = async (cid: CID): Promise<Uint8Array> => {
    const bytes = await get(cid, signal)
    target.proof.push({ cid, bytes })
    return bytes
  }
  const left = [...segments]
  while (left.length > 0) {
    const { cid } = target
    const bytes = await read(cid)
    const decode = DECODERS.get(cid.code)
    const next = decode ? followFields(cid, decode(bytes), left) : await findEntry(cid, bytes, left.shift()!, read)
    if (next === undefined) return { ...target, proof: target.proof.slice(0, -1), isInsideBlock: true }
    target.cid = next
    target.roots.push(next)
  }
  return target
}

/** Takes names from `left` until it reaches a link. @returns undefined if the path ends within the document */
function followFields(cid: CID, document: unknown, left: string[]): CID | undefined {
  let value = document
  for (let name = left.shift(); name !== undefined; name = left.shift()) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) throw new NoLink(name, cid)
    value = Reflect.get(value, name)
    const link = CID.asCID(value)
    if (link !== null) return link
  }
  return undefined
}

type Read = (cid: CID) => Promise<Uint8Array>

/** `RecentNodes` gives the same bytes to every request, so a directory is decoded once while it is kept there. */
const decoded = new WeakMap<Uint8Array, UnixFsNode>()

function decodeOnce(cid: CID, bytes: Uint8Array): UnixFsNode {
  if (cid.code !== dagPb.code) return decodeNode(cid, bytes)
  return decoded.getOrInsertComputed(bytes, () => decodeNode(cid, bytes))
}

async function findEntry(cid: CID, bytes: Uint8Array, name: string, read: Read): Promise<CID> {
  const node = decodeOnce(cid, bytes)
  const found =
    node.type === 'directory' ? node.links.find((link) => link.name === name)?.cid : await findInShard(node, name, read)
  if (found === undefined) throw new NoLink(name, cid)
  return found
}

/** At each depth of a HAMT, the next bits of the name's hash choose the place (https://specs.ipfs.tech/unixfs/). */
async function findInShard(top: UnixFsNode, name: string, read: Read): Promise<CID | undefined> {
  const hash = Buffer.from(await murmur364.encode(Buffer.from(name))).readBigUInt64BE()
  let bitsLeft = 64
  for (let node = top; node.type === 'shard';) {
    bitsLeft -= Math.ceil(Math.log2(node.fanout))
    if (bitsLeft < 0) break
    const place = (hash >> BigInt(bitsLeft)) % BigInt(node.fanout)
    const prefix = place.toString(16).toUpperCase().padStart(node.prefixLength, '0')
    const link = node.links.find((one) => one.name.startsWith(prefix))
    if (link?.name !== prefix) return link?.name === prefix + name ? link.cid : undefined
    node = decodeOnce(link.cid, await read(link.cid))
  }
  return undefined
}
