import { murmur364 } from '@multiformats/murmur3'
import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { pipelined } from './blocks/pipelined.ts'
import { encodeName } from './file-names.ts'
import type { TreeOptions } from './tree.ts'
import { decodeNode, type DirectoryLink, type UnixFsNode } from './unixfs-node.ts'

const PARTS_AHEAD = { tasks: 32, weight: Infinity, weightOf: () => 0 }
const HASH_BITS = 64
/** The directories that a `DirectoryReader` keeps decoded have at most this many links together. */
const MAX_KEPT_LINKS = 100_000

export type DirectoryNode = Extract<UnixFsNode, { type: 'directory' | 'shard' }>

export function isDirectoryNode(node: UnixFsNode | undefined): node is DirectoryNode {
  return node?.type === 'directory' || node?.type === 'shard'
}

/** Collects the entries of a directory, and the parts of its table level by level if it is sharded. */
export class Entries {
  readonly links = new Map<string, DirectoryLink>()
  /** The parts of the next level, which are not read yet. */
  parts = new Map<string, CID>()

  constructor(node?: UnixFsNode) {
    this.#take(node)
  }

  /** @param isEnough - leaves the remaining parts unread once it returns true */
  async readLevel({ get, signal }: TreeOptions, isEnough = (): boolean => false): Promise<void> {
    const level = this.parts
    this.parts = new Map()
    const read = async (cid: CID): Promise<UnixFsNode> => decodeNode(cid, await get(cid, signal))
    for await (const node of pipelined(level.values(), PARTS_AHEAD, read)) {
      this.#take(node)
      if (isEnough()) return
    }
  }

  #take(node: UnixFsNode | undefined): void {
    if (!isDirectoryNode(node)) return
    const prefixLength = node.type === 'shard' ? node.prefixLength : 0
    for (const link of node.links)
      if (prefixLength > 0 && link.name.length === prefixLength) this.parts.set(keyOf(link.cid.bytes), link.cid)
      else this.links.set(link.name.slice(prefixLength), link)
  }
}

/** Finds entries by their names, and decodes each block once however many names it is asked for. */
export class DirectoryReader {
  readonly options: TreeOptions
  readonly #kept = new Map<string, Promise<{ node: UnixFsNode; places: Map<string, DirectoryLink> }>>()
  #keptLinks = 0

  constructor(options: TreeOptions) {
    this.options = options
  }

  async node(cid: CID): Promise<UnixFsNode> {
    return (await this.#read(cid)).node
  }

  /** Reads only the parts of a sharded directory that lie on the way to the name. */
  async find(directory: CID, name: string): Promise<CID | undefined> {
    let { node, places } = await this.#read(directory)
    if (node.type !== 'shard') return places.get(name)?.cid
    const hash = Buffer.from(await murmur364.encode(encodeName(name))).readBigUInt64BE()
    for (let left = HASH_BITS; node.type === 'shard' && left > 0;) {
      left -= Math.ceil(Math.log2(node.fanout))
      const place = ((hash >> BigInt(left)) % BigInt(node.fanout)).toString(16).toUpperCase()
      const prefix = place.padStart(node.prefixLength, '0')
      const part = places.get(prefix)
      if (part === undefined) return places.get(prefix + name)?.cid
      ;({ node, places } = await this.#read(part.cid))
    }
    return undefined
  }

  #read(cid: CID) {
    if (this.#keptLinks > MAX_KEPT_LINKS) [this.#keptLinks] = [0, this.#kept.clear()]
    return this.#kept.getOrInsertComputed(keyOf(cid.bytes), async () => {
      const found = decodeNode(cid, await this.options.get(cid, this.options.signal))
      // The data of a file is not kept.
      const node: UnixFsNode = isDirectoryNode(found) ? found : { type: 'raw', size: 0, data: new Uint8Array() }
      const links = isDirectoryNode(node) ? node.links : []
      this.#keptLinks += links.length + 1
      return { node, places: new Map(links.map((link) => [link.name.toWellFormed(), link])) }
    })
  }
}
