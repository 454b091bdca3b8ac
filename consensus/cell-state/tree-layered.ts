// How a running node keeps new values beside its Merkle tree (node/mesh/cell/adr/0004-new-values-beside-the-tree.md).
import { DIVIDER } from './limits.ts'
import { edit } from './tree-edit.ts'
import { DIVIDER_LAYER, TreeNode } from './tree-node.ts'
import { unstoredBytes } from './tree-pages.ts'
import { Part } from './tree-part.ts'
import type { TreeEntry } from './tree-read.ts'

/**
 * An ordered map from keys to bytes that is never changed: every edit gives a new tree that shares all but the path to
 * the edit. The same content always has the same root CID, whatever the order of the edits that led to it.
 */
export interface Tree {
  /** Reading this folds all recent values at once. For the state of a running node, use its `folded()` first. */
  readonly top: TreeNode | undefined
  /** A store keeps the tree's blocks for as long as this object is reachable. */
  readonly hold?: Hold | undefined
}

export interface Hold {
  /** A weaker hold, which does not keep the annex. */
  readonly core?: Hold
}

/** This much is folded and hashed without a pause, which takes a few milliseconds. */
const AT_ONCE = { changes: 32, bytes: 524_288 }
const BUSY_CHANGES = 1024
/** Outside the annex only a pin begins a run of recent values, because other commands often need the nodes. */
const PINS = 'pin/'

export function isDivided(top: TreeNode | undefined): top is TreeNode & { keys: [typeof DIVIDER] } {
  return top?.keys[0] === DIVIDER
}

/** A tree whose newest values lie beside its nodes. Without the divider, all keys belong to the core. */
export class Layered implements Tree {
  readonly core: Part
  readonly divider: Uint8Array | undefined
  readonly annex: Part
  readonly hold: Hold | undefined
  #top: TreeNode | undefined

  constructor(core: Part, divider: Uint8Array | undefined, annex: Part, hold: Hold | undefined) {
    this.core = core
    this.divider = divider
    this.annex = annex
    this.hold = hold
  }

  get top(): TreeNode | undefined {
    const { core, divider, annex } = this
    return divider === undefined ? core.top : (this.#top ??= divided(core.top, divider, annex.top))
  }

  partOf(key: string): Part {
    return this.divider !== undefined && key > DIVIDER ? this.annex : this.core
  }

  get(key: string): Uint8Array | undefined {
    return key === DIVIDER ? this.divider : this.partOf(key).get(key)
  }

  rank(key: string): number {
    const part = this.partOf(key)
    return (part === this.core ? 0 : this.core.count + 1) + part.rank(key)
  }

  with(key: string, value: Uint8Array | undefined): Tree {
    const { core, divider, annex, hold } = this
    if (key === DIVIDER) return value === divider ? this : layered({ top: edit(this.top, key, value), hold })
    const part = this.partOf(key)
    const next = part.with(key, value, part === annex || key.startsWith(PINS))
    if (next === part) return this
    return part === core ? new Layered(next, divider, annex, hold) : new Layered(core, divider, next, hold)
  }

  entries(prefix: string, from: string): Generator<TreeEntry> {
    const mayCross = this.divider !== undefined && from <= DIVIDER && DIVIDER.startsWith(prefix)
    return mayCross ? this.#across(prefix, from) : this.partOf(from).entries(prefix, from, this.hold)
  }

  *#across(prefix: string, from: string): Generator<TreeEntry> {
    yield* this.core.entries(prefix, from, this.hold)
    yield [DIVIDER, this.divider!]
    yield* this.annex.entries(prefix, from, this.hold)
  }
}

function divided(core: TreeNode | undefined, divider: Uint8Array, annex: TreeNode | undefined): TreeNode {
  return new TreeNode(DIVIDER_LAYER, [DIVIDER], [divider], [core, annex])
}

/** Returns a tree with the same contents. It and all trees that derive from it keep new values beside their nodes. */
export function layered({ top, hold }: Tree): Tree {
  const [core, annex] = isDivided(top) ? top.children : [top]
  return new Layered(new Part(core), isDivided(top) ? top.values[0] : undefined, new Part(annex), hold)
}

export function withHold(tree: Tree, hold: Hold): Tree {
  return tree instanceof Layered ? new Layered(tree.core, tree.divider, tree.annex, hold) : { top: tree.top, hold }
}

/** Whether the nodes of the core can be had without holding up the event loop. */
export function isCoreCheap(tree: Tree): boolean {
  return !(tree instanceof Layered) || tree.core.changes <= AT_ONCE.changes
}

/** Whether the root can be had without holding up the event loop. Only the driver's trees are held to that. */
export function isRootCheap(tree: Tree): boolean {
  if (!(tree instanceof Layered)) return true
  const { core, annex } = tree
  if (core.changes + annex.changes > AT_ONCE.changes) return false
  return (core.base?.unhashedBytes ?? 0) + (annex.base?.unhashedBytes ?? 0) <= AT_ONCE.bytes
}

/** Whether so much is being written that a fold should be put off. */
export function isBusy(tree: Tree): boolean {
  return tree instanceof Layered && tree.core.changes + tree.annex.changes >= BUSY_CHANGES
}

/** Estimates the memory of the unstored nodes, of the changes that no fold has taken, and of those that one has. */
export function backlogOf(tree: Tree): { nodeBytes: number; openBytes: number; sealedBytes: number } {
  if (!(tree instanceof Layered)) return { nodeBytes: unstoredBytes(tree.top), openBytes: 0, sealedBytes: 0 }
  const { core, annex } = tree
  const openBytes = core.openBytes + annex.openBytes
  const nodeBytes = unstoredBytes(core.base) + unstoredBytes(annex.base)
  return { nodeBytes, openBytes, sealedBytes: core.bytes + annex.bytes - openBytes }
}

/**
 * Prepares a fold, on which later trees build from now on. Each step folds some dozens of changes.
 *
 * @returns for each step the nodes so far, under a divider if they belong to the annex
 */
export function folding(tree: Tree, what: 'core' | 'all'): IteratorObject<TreeNode | undefined> {
  if (!(tree instanceof Layered)) return [].values()
  tree.core.seal()
  if (what === 'all') tree.annex.seal()
  return steps(tree, what)
}

function* steps({ core, divider, annex }: Layered, what: 'core' | 'all'): Generator<TreeNode | undefined> {
  while (!core.isFolded) yield core.step()
  if (what === 'all') while (!annex.isFolded) yield divided(undefined, divider!, annex.step())
}
