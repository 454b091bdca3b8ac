// How a tree is laid out in a store (node/mesh/cell/adr/0003-the-state-on-disk.md).
import { decodeNode } from './tree-block.ts'
import { TreeNode, type NodeBody, type NodeRef, type NodeSource } from './tree-node.ts'

/** A child takes 6 bytes for its id, 1 for its layer, 4 for its count and 4 for its tag. The id 0 means no child. */
const SLOT_BYTES = 15
/** The memory that a decoded key or a child takes besides its bytes in the block. */
const ITEM_BYTES = 200
const LEAF_SHARE = 1 / 3

/** The rows of stored nodes. Both methods throw if the row is missing or damaged. */
export interface NodeRows {
  block(id: number): Uint8Array
  /** Only nodes above layer 0 have this row. */
  links(id: number): Uint8Array
}

/** What a parent's row of links says about a child. */
export interface Link extends Omit<NodeRef, 'digest'> {
  readonly tag: number
}

/** The first four bytes of a digest. They let a block be found by its hash without reading other blocks. */
export function tagOf(digest: Uint8Array): number {
  return (digest[0]! << 24) | (digest[1]! << 16) | (digest[2]! << 8) | digest[3]!
}

export function encodeLinks(children: readonly (NodeRef | undefined)[]): Uint8Array {
  const row = Buffer.alloc(children.length * SLOT_BYTES)
  for (const [slot, child] of children.entries()) {
    if (child === undefined) continue
    const at = slot * SLOT_BYTES
    row.writeUIntBE(child.id, at, 6)
    row.writeUInt8(child.layer, at + 6)
    row.writeUInt32BE(child.count, at + 7)
    row.writeInt32BE(tagOf(child.digest), at + 11)
  }
  return row
}

export function decodeLinks(bytes: Uint8Array): (Link | undefined)[] {
  const row = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const links: (Link | undefined)[] = []
  for (let at = 0; at < row.byteLength; at += SLOT_BYTES) {
    const id = row.readUIntBE(at, 6)
    links.push(
      id === 0
        ? undefined
        : { id, layer: row[at + 6]!, count: row.readUInt32BE(at + 7), tag: row.readInt32BE(at + 11) },
    )
  }
  return links
}

/** The nodes of a subtree that are only in memory, children before parents. */
export function* unstored(node: TreeNode | undefined): Generator<TreeNode> {
  if (node === undefined || node.id !== 0) return
  for (const child of node.children) if (child?.id === 0) yield* unstored(child)
  yield node
}

/** Estimates the memory that the nodes of a subtree take until they are stored. */
export function unstoredBytes(node: TreeNode | undefined): number {
  if (node === undefined || node.id !== 0) return 0
  let bytes = weightOf(node, node.byteLength, node.children)
  for (const child of node.children) bytes += unstoredBytes(child)
  return bytes
}

function weightOf({ layer, count }: TreeNode, blockBytes: number, children: readonly unknown[]): number {
  return blockBytes + ITEM_BYTES * (1 + (layer === 0 ? count : 2 * children.length))
}

/** A cache of two generations. When the newer one has filled half of the space, the older one is dropped. */
class Generations<T> {
  readonly #maxBytes: number
  newer = new Map<number, T>()
  older = new Map<number, T>()
  #bytes = 0
  #olderBytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  get bytes(): number {
    return this.#bytes + this.#olderBytes
  }

  age(): void {
    this.older = this.newer
    this.newer = new Map()
    this.#olderBytes = this.#bytes
    this.#bytes = 0
  }

  add(id: number, item: T, bytes: number): T {
    if (this.#bytes > this.#maxBytes / 2) this.age()
    this.newer.set(id, item)
    this.#bytes += bytes
    return item
  }
}

/**
 * Keeps the stored nodes that were used recently. Decoded leaves have their own share, so they cannot push out their
 * parents. Many more leaves are kept as blocks, which cost the garbage collector little.
 */
export class NodeCache implements NodeSource {
  readonly #rows: NodeRows
  readonly #blocks: Generations<Uint8Array>
  readonly #leaves: Generations<NodeBody>
  readonly #inner: Generations<NodeBody>

  constructor(rows: NodeRows, maxBytes: number, maxBlockBytes = maxBytes * LEAF_SHARE) {
    this.#rows = rows
    this.#blocks = new Generations(maxBlockBytes)
    this.#leaves = new Generations(maxBytes * LEAF_SHARE)
    this.#inner = new Generations(maxBytes * (1 - LEAF_SHARE))
  }

  /** The memory of the leaves that are kept as blocks. */
  get blockBytes(): number {
    return this.#blocks.bytes
  }

  read(node: TreeNode): NodeBody {
    const kept = node.layer === 0 ? this.#leaves : this.#inner
    return kept.newer.get(node.id) ?? keep(kept, node, kept.older.get(node.id) ?? this.#load(node))
  }

  leaf({ id }: TreeNode): Uint8Array {
    return this.#blocks.newer.get(id) ?? this.#keepBlock(id, this.#blocks.older.get(id) ?? this.#rows.block(id))
  }

  /** Takes over the body of a node whose rows have been written under `id`. */
  adopt(node: TreeNode, id: number): void {
    const body = node.store(this, id)
    if (node.layer === 0 && body.content === undefined) this.#keepBlock(id, body.block)
    else keep(node.layer === 0 ? this.#leaves : this.#inner, node, body)
  }

  /** Drops the older generation, and begins a new one. */
  age(): void {
    for (const kept of [this.#blocks, this.#leaves, this.#inner]) kept.age()
  }

  #keepBlock(id: number, block: Uint8Array): Uint8Array {
    return this.#blocks.add(id, block, block.byteLength + ITEM_BYTES)
  }

  #load({ id, layer }: TreeNode): NodeBody {
    const block = this.#blocks.newer.get(id) ?? this.#blocks.older.get(id) ?? this.#rows.block(id)
    const content = decodeNode(block, Infinity)
    const children = (layer === 0 ? [] : decodeLinks(this.#rows.links(id))).map(
      (link, at) =>
        link &&
        TreeNode.stored(this, { id: link.id, layer: link.layer, count: link.count, digest: content.links[at]! }),
    )
    return { block, children, content: { keys: content.keys, values: content.values } }
  }
}

function keep(kept: Generations<NodeBody>, node: TreeNode, body: NodeBody): NodeBody {
  return kept.add(node.id, body, weightOf(node, body.block.byteLength, body.children))
}
