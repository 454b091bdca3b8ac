import type { CID } from 'multiformats/cid'
import { CodedError } from '../../protocols/shared/errors.ts'
import {
  DIVIDER,
  MAX_ANNEX_ENTRIES,
  MAX_ANNEX_KEY_CHARS,
  MAX_ENTRIES,
  MAX_KEY_CHARS,
  MAX_VALUE_BYTES,
} from './limits.ts'
import { encodeNode } from './tree-block.ts'
import { edit } from './tree-edit.ts'
import { isDivided, Layered, type Hold, type Tree } from './tree-layered.ts'
import { cidOf, layerOf, lowerBound, TreeNode } from './tree-node.ts'
import { entriesIn, rankIn, valueIn, type TreeEntry } from './tree-read.ts'

export type { Hold, Tree, TreeEntry }

export const EMPTY: Tree = { top: undefined }
export const EMPTY_BLOCK = encodeNode({ layer: 0, keys: [], values: [], links: [] })
export const EMPTY_ROOT = cidOf(EMPTY_BLOCK)
const KEY = /^[\x21-\x7e]+$/

/** The number of entries outside the annex. */
export function size(tree: Tree): number {
  if (tree instanceof Layered) return tree.core.count
  return (isDivided(tree.top) ? tree.top.children[0] : tree.top)?.count ?? 0
}

/**
 * Returns a tree with the same root that keeps only the hash of the annex. An old state that is kept for its root or for
 * proofs would otherwise hold on to all the values that have been replaced since.
 */
export function withoutAnnex(tree: Tree): Tree {
  const { top } = tree
  const hold = tree.hold?.core ?? tree.hold
  // The whole hold would keep the annex that the next checkpoint may have.
  if (!isDivided(top)) return hold === tree.hold ? tree : { top, hold }
  const [core, annex] = top.children
  return { top: new TreeNode(top.layer, top.keys, top.values, [core, annex?.stub()]), hold }
}

/** Counts the keys that are less than `key`, without visiting them. */
export function rank(tree: Tree, key: string): number {
  return tree instanceof Layered ? tree.rank(key) : rankIn(tree.top, key)
}

/** Counts the entries of a tree that is being read, against the limits of its two parts. */
export class EntryCount {
  #core = 0
  #annex = 0

  /** @returns the limit that this key exceeds, if any */
  add(key: string): number | undefined {
    if (key.startsWith(DIVIDER)) return ++this.#annex > MAX_ANNEX_ENTRIES ? MAX_ANNEX_ENTRIES : undefined
    return ++this.#core > MAX_ENTRIES ? MAX_ENTRIES : undefined
  }
}

export function get(tree: Tree, key: string): Uint8Array | undefined {
  return tree instanceof Layered ? tree.get(key) : valueIn(tree.top, key)
}

/**
 * The blocks on the way from the root to a key, or to where it would be. Given the root, they prove the key's value
 * (`consensus/light/state-entry.ts`).
 */
export function pathTo({ top }: Tree, key: string): Uint8Array[] {
  const blocks: Uint8Array[] = []
  for (let node = top; node !== undefined;) {
    blocks.push(node.block)
    const at = lowerBound(node.keys, key)
    node = node.keys[at] === key ? undefined : node.children[at]
  }
  return blocks
}

/**
 * The size in bytes of the largest block on the way to a key, or to where it would be. Writing or deleting a key
 * enlarges no node but these.
 */
export function largestNodeOnPath(tree: Tree, key: string): number {
  // This leaves out the divider's node, which is tiny and cannot grow.
  const top = tree instanceof Layered ? tree.partOf(key).top : tree.top
  let largest = 0
  for (let node = top; node !== undefined;) {
    largest = Math.max(largest, node.byteLength)
    const at = lowerBound(node.keys, key)
    node = node.keys[at] === key ? undefined : node.children[at]
  }
  return largest
}

/**
 * @param key - 1–640 printable ASCII characters without space
 * @param value - ≤ 4096 bytes; never to be changed afterwards
 * @throws {CodedError} E_TREE_ENTRY for a key or value out of these bounds
 */
export function set(tree: Tree, key: string, value: Uint8Array): Tree {
  checkEntry(key, value)
  return write(tree, key, value)
}

/** @returns the same tree when it has no such key */
export function del(tree: Tree, key: string): Tree {
  return write(tree, key, undefined)
}

function write(tree: Tree, key: string, value: Uint8Array | undefined): Tree {
  if (tree instanceof Layered) return tree.with(key, value)
  const top = edit(tree.top, key, value)
  return top === tree.top ? tree : { top, hold: tree.hold }
}

/** CIDv1, dag-cbor, sha2-256; only nodes made since the last call are hashed. */
export function root({ top }: Tree): CID {
  return top?.cid ?? EMPTY_ROOT
}

/**
 * Entries in ascending order of their keys.
 *
 * @param range.prefix - only keys that begin so
 * @param range.from - only keys ≥ this; `${last}\0` goes on after the last key of a page
 */
export function entries(tree: Tree, range: { prefix?: string; from?: string } = {}): Generator<TreeEntry> {
  const { prefix = '', from = '' } = range
  const start = from > prefix ? from : prefix
  return tree instanceof Layered ? tree.entries(prefix, start) : entriesIn(tree.top, prefix, start, tree.hold)
}

interface OpenNode {
  readonly layer: number
  readonly keys: string[]
  readonly values: Uint8Array[]
  readonly children: (TreeNode | undefined)[]
}

/** Builds a tree in one pass, from entries in ascending order of their keys, each key once. */
export class TreeBuilder {
  readonly #spine: OpenNode[] = []
  #last = ''
  readonly #count = new EntryCount()

  /** @throws {CodedError} E_TREE_ENTRY when a key is out of order, an entry out of its bounds, or one too many */
  add(key: string, value: Uint8Array): void {
    checkEntry(key, value)
    if (key <= this.#last) throw refusal(`${key} follows ${this.#last}`)
    const exceeded = this.#count.add(key)
    if (exceeded !== undefined) throw refusal(`more than ${exceeded} entries`)
    this.#last = key
    const layer = layerOf(key)
    const before = this.#closeBelow(layer)
    let node = this.#spine.at(-1)
    if (node === undefined || node.layer > layer) {
      node = { layer, keys: [], values: [], children: [] }
      this.#spine.push(node)
    }
    node.keys.push(key)
    node.values.push(value)
    node.children.push(before)
  }

  /** The subtrees that are complete. A caller that stores them from time to time needs little memory. */
  closed(): TreeNode[] {
    return this.#spine.flatMap(({ children }) => children.filter((child) => child !== undefined))
  }

  /** Keeps only the hashes of the complete subtrees. The finished tree then has its root, but cannot be read. */
  forget(): void {
    for (const { children } of this.#spine) children.forEach((child, at) => (children[at] = child?.stub()))
  }

  finish(): Tree {
    return { top: this.#closeBelow(Infinity) }
  }

  /** Ends the open nodes under a layer; the topmost of them holds the others. */
  #closeBelow(layer: number): TreeNode | undefined {
    const spine = this.#spine
    let below: TreeNode | undefined
    for (let node = spine.at(-1); node !== undefined && node.layer < layer; node = spine.at(-1)) {
      below = new TreeNode(node.layer, node.keys, node.values, [...node.children, below])
      below.settle()
      spine.pop()
    }
    return below
  }
}

/** @throws {CodedError} E_TREE_ENTRY, as {@link TreeBuilder} */
export function fromSorted(sorted: Iterable<TreeEntry>): Tree {
  const builder = new TreeBuilder()
  for (const [key, value] of sorted) builder.add(key, value)
  return builder.finish()
}

function checkEntry(key: string, value: Uint8Array): void {
  if (!isKey(key)) throw refusal('a key is not 1–640 printable ASCII characters')
  if (value.byteLength > MAX_VALUE_BYTES) throw refusal(`the value of ${key} has ${value.byteLength} bytes`)
}

export function isKey(key: string): boolean {
  return key.length <= (key.startsWith(DIVIDER) ? MAX_ANNEX_KEY_CHARS : MAX_KEY_CHARS) && KEY.test(key)
}

function refusal(why: string): CodedError {
  return new CodedError('E_TREE_ENTRY', `state tree: ${why}`)
}
