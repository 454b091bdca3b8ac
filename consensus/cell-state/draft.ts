import type { Codec } from '../../protocols/shared/codec.ts'
import { DIVIDER, MAX_FEATURE_NODE_BYTES } from './limits.ts'
import { readRecord } from './records.ts'
import { isCoreCheap } from './tree-layered.ts'
import { del, entries, get, largestNodeOnPath, set, size, type Tree, type TreeEntry } from './tree.ts'

/** One write; `null` deletes. */
export interface StateChange {
  readonly key: string
  readonly value: Uint8Array | null
}

/** A working copy of the state while one entry is applied. It holds the changed tree and the writes. */
export class Draft {
  tree: Tree
  /** index of the entry */
  readonly index: number
  /** The state machine's time, Unix milliseconds. Only the command `time-reset` changes it. */
  time: number
  /** how many entries the command may still add to the maps of features */
  room = 0
  /** The size to which a feature map may grow a node of the tree. */
  maxNodeBytes = MAX_FEATURE_NODE_BYTES
  /** A feature map has refused a change because of `maxNodeBytes`, so the whole command must be undone. */
  hasOverflowed = false
  /** What `apply` tells the proposer beside its result. The state does not keep it, so a retry does not get it. */
  answer: unknown
  /** The command needs the nodes of the core, so it must run again when the driver has folded the recent values. */
  needsFold = false
  readonly #start: Tree
  readonly #written = new Map<string, Uint8Array | null>()

  constructor(tree: Tree, index: number, time: number) {
    this.tree = tree
    this.#start = tree
    this.index = index
    this.time = time
  }

  get size(): number {
    return size(this.tree)
  }

  get changes(): StateChange[] {
    return [...this.#written].map(([key, value]) => ({ key, value }))
  }

  has(key: string): boolean {
    return get(this.tree, key) !== undefined
  }

  get<T>(key: string, codec: Codec<T>): T | undefined {
    return readRecord(this.tree, key, codec)
  }

  entries(prefix: string): Generator<TreeEntry> {
    return entries(this.tree, { prefix })
  }

  set<T>(key: string, codec: Codec<T>, value: T): void {
    this.setBytes(key, codec.encode(value))
  }

  setBytes(key: string, bytes: Uint8Array): void {
    if (key === DIVIDER) this.#requireNodes()
    this.tree = set(this.tree, key, bytes)
    this.#written.set(key, bytes)
  }

  /** Writes a value, or deletes the key for `null`, unless that grows a node beyond `maxNodeBytes`. */
  tryWrite(key: string, value: Uint8Array | null): boolean {
    // A value of the same size grows no node, so the revocation of a token need not wait for a fold.
    const isSameSize = value !== null && key !== DIVIDER && get(this.tree, key)?.byteLength === value.byteLength
    if (!isSameSize) this.#requireNodes()
    const tree = value === null ? del(this.tree, key) : set(this.tree, key, value)
    const bytes = isSameSize ? 0 : largestNodeOnPath(tree, key)
    if (bytes > this.maxNodeBytes && bytes > largestNodeOnPath(this.tree, key)) {
      this.hasOverflowed = true
      return false
    }
    this.tree = tree
    this.#written.set(key, value)
    return true
  }

  #requireNodes(): void {
    this.needsFold ||= !isCoreCheap(this.#start)
    if (this.needsFold) throw new RangeError('the recent values of the state must be folded first')
  }

  /** Undoes all writes. */
  discard(): void {
    this.tree = this.#start
    this.#written.clear()
  }

  /** Undoes the writes since the draft had this tree. */
  revertTo(tree: Tree): void {
    if (tree === this.tree) return
    this.tree = tree
    for (const key of this.#written.keys()) this.#written.set(key, get(tree, key) ?? null)
  }

  delete(key: string): void {
    const tree = del(this.tree, key)
    if (tree === this.tree) return
    this.tree = tree
    this.#written.set(key, null)
  }
}
