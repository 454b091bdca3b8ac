import { hash } from 'node:crypto'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { DIVIDER } from './limits.ts'
import { decodeNode, encodeNode, lengthOf, valueInBlock, type NodeBlock } from './tree-block.ts'

const DAG_CBOR = 0x71
const SHA2_256 = 0x12
export const DIVIDER_LAYER = 64
const NONE: readonly never[] = []

type Content = Pick<NodeBlock, 'keys' | 'values'>

/** What a stored node consists of. */
export interface NodeBody {
  readonly block: Uint8Array
  readonly children: readonly (TreeNode | undefined)[]
  /** Decoded at the first use. */
  content: Content | undefined
}

/** Supplies the bodies of stored nodes. */
export interface NodeSource {
  read(node: TreeNode): NodeBody
  /** Returns a leaf's block without decoding it. */
  leaf(node: TreeNode): Uint8Array
}

/** Describes a stored node without its contents. */
export type NodeRef = Pick<TreeNode, 'id' | 'layer' | 'count' | 'digest'>

/**
 * A fixed-size cache of decoded leaves, because a leaf that is read is usually read again to be written. Other leaves
 * are kept only as blocks, because sixteen separate keys and values take four times the memory of their bytes.
 */
const decoded: (TreeNode | undefined)[] = Array.from({ length: 64 })
let turn = 0

/**
 * A node of a Merkle search tree: all keys of one layer within a range, and between them the nodes of what lies lower.
 * A child's layer is under its parent's, layers may be skipped, no node is without keys: so the same keys always give
 * the same nodes. Never changed once made; how it is kept changes when it is hashed, and again when it is stored.
 */
export class TreeNode {
  readonly layer: number
  /** entries of the whole subtree */
  count: number
  /** The number under which the node is stored; 0 while it is only in memory. */
  id = 0
  #source: NodeSource | undefined
  #children: readonly (TreeNode | undefined)[]
  #content: Content | undefined
  #block: Uint8Array | undefined
  /** The size of the block, once it has been measured. */
  #length = 0
  /** The block's hash as latin1, which takes a third of the memory of an array. */
  #hash: string | undefined

  constructor(
    layer: number,
    keys: readonly string[],
    values: readonly Uint8Array[],
    children: readonly (TreeNode | undefined)[],
    block?: Uint8Array,
  ) {
    this.layer = layer
    this.#children = layer === 0 ? NONE : children
    this.#content = { keys, values }
    let count = keys.length
    for (const child of this.#children) count += child === undefined ? 0 : child.count
    this.count = count
    if (block !== undefined) this.#settle(block)
  }

  /** Returns a node whose body is read from `source` whenever it is needed. */
  static stored(source: NodeSource, { id, layer, count, digest }: NodeRef): TreeNode {
    const node = new TreeNode(layer, NONE, NONE, NONE)
    node.count = count
    node.#hash = Buffer.from(digest.buffer, digest.byteOffset, digest.byteLength).toString('latin1')
    node.#leave(source, id)
    return node
  }

  /** Gives up the node's body, which `source` now has under `id`. @returns that body */
  store(source: NodeSource, id: number): NodeBody {
    const body = { block: this.block, children: this.#children, content: this.#content }
    this.#leave(source, id)
    return body
  }

  #leave(source: NodeSource, id: number): void {
    this.id = id
    this.#source = source
    this.#children = NONE
    this.#content = this.#block = undefined
  }

  /** Returns an empty node with this node's hash. It stands for a subtree that nobody will read. */
  stub(): TreeNode {
    const stub = new TreeNode(0, [], [], [])
    this.#hash ?? this.settle()
    stub.#hash = this.#hash
    return stub
  }

  /** One more than keys; none at all in layer 0. A stored node may return other objects at each call. */
  get children(): readonly (TreeNode | undefined)[] {
    return this.#source === undefined || this.layer === 0 ? this.#children : this.#source.read(this).children
  }

  /** ascending, ≥ 1 */
  get keys(): readonly string[] {
    return this.content.keys
  }

  get values(): readonly Uint8Array[] {
    return this.content.values
  }

  get content(): Content {
    if (this.#source === undefined) return this.#content ?? this.#decode()
    const body = this.#source.read(this)
    return (body.content ??= decodeNode(body.block, Infinity))
  }

  /** The contents of a leaf that is about to be replaced, which no cache should keep. */
  get passingContent(): Content {
    return this.#content ?? decodeNode(this.block, Infinity)
  }

  /**
   * Reads one value of a leaf. Reads of the annex are spread over many leaves, so they search the block. The core's
   * leaves are decoded, because its records are cached by the identity of their bytes.
   */
  valueInLeaf(key: string): Uint8Array | undefined {
    if (this.#content === undefined && key > DIVIDER) return valueInBlock(this.block, key)
    const { keys, values } = this.content
    const at = lowerBound(keys, key)
    return keys[at] === key ? values[at] : undefined
  }

  get cid(): CID {
    return cidOfDigest(this.digest)
  }

  /** sha2-256 of the block; only what has changed since it was last asked for is hashed. */
  get digest(): Uint8Array {
    this.#hash ?? this.settle()
    return Buffer.from(this.#hash!, 'binary')
  }

  /** Estimates the bytes that `digest` would have to hash. */
  get unhashedBytes(): number {
    if (this.#hash !== undefined) return 0
    return this.#children.reduce((bytes, child) => bytes + (child?.unhashedBytes ?? 0), this.byteLength)
  }

  /** The size of the block, without hashing anything. */
  get byteLength(): number {
    if (this.#hash !== undefined) return this.block.byteLength
    const { keys, values } = this.content
    return (this.#length ||= lengthOf({ layer: this.layer, keys, values, links: this.#children }))
  }

  get block(): Uint8Array {
    return this.#block ?? this.settle()
  }

  /** A hashed node is unlikely to change again, so it is kept as its block from now on. @returns the block */
  settle(): Uint8Array {
    if (this.#source !== undefined) return this.layer === 0 ? this.#source.leaf(this) : this.#source.read(this).block
    if (this.#block !== undefined) return this.#block
    const links = this.children.map((child) => child?.digest ?? null)
    const block = encodeNode({ layer: this.layer, keys: this.keys, values: this.values, links })
    this.#settle(block)
    return block
  }

  #settle(block: Uint8Array): void {
    this.#block = block
    this.#hash = hash('sha256', block, 'binary')
    this.#content = this.layer === 0 ? undefined : decodeNode(block, Infinity)
  }

  #decode(): Content {
    const content = decodeNode(this.#block!, Infinity)
    const oldest = decoded[turn]
    if (oldest !== undefined) oldest.#content = undefined
    decoded[turn] = this
    turn = (turn + 1) % decoded.length
    return (this.#content = content)
  }
}

/** @returns CIDv1, dag-cbor, sha2-256 */
export function cidOf(block: Uint8Array): CID {
  return cidOfDigest(hash('sha256', block, 'buffer'))
}

export function cidOfDigest(digest: Uint8Array): CID {
  return CID.createV1(DAG_CBOR, createDigest(SHA2_256, digest))
}

/**
 * Layer of a key: leading zero bits of its sha2-256 / 4, so a sixteenth of the keys of a layer is in the next
 * (AT Protocol, "Repository", MST structure, with a fanout of 16).
 */
export function layerOf(key: string): number {
  if (key === DIVIDER) return DIVIDER_LAYER
  const digits = hash('sha256', key, 'hex')
  let layer = 0
  while (digits.charCodeAt(layer) === 0x30) layer++
  return layer
}

/** @returns index of the first key ≥ `key` */
export function lowerBound(keys: readonly string[], key: string): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (keys[middle]! < key) low = middle + 1
    else high = middle
  }
  return low
}
