import { edit } from './tree-edit.ts'
import { editAll } from './tree-fold.ts'
import type { TreeNode } from './tree-node.ts'
import { entriesIn, rankIn, valueIn, type TreeEntry } from './tree-read.ts'
import { changesFrom, endOfGap, findChange, growthBefore, withChange, type Change, type Recent } from './tree-recent.ts'

/** The memory that a change takes besides its key and its value. */
const CHANGE_BYTES = 320
/** One step of a fold takes this many changes, and copies the nodes above them once. */
const STEP_CHANGES = 64

interface Pending {
  readonly below: Part
  readonly recent: Recent
  /** The number of changes in `recent`, and the memory that they take. */
  readonly changes: number
  readonly bytes: number
}

/** A fold in progress. All who ask for the part's nodes continue the same fold, so they get the same nodes. */
interface Fold {
  top: TreeNode | undefined
  next: readonly Change[]
  readonly rest: Iterator<Change, undefined>
}

/**
 * The keys on one side of the divider: either a Merkle tree, or recent changes on top of another part. Its contents never
 * change. A fold turns the second form into the first, which also serves every part that lies on top of it.
 */
export class Part {
  readonly count: number
  #top: TreeNode | undefined
  #pending: Pending | undefined
  #fold: Fold | undefined
  #isSealed = false
  /** The last search, because a key is usually read just before it is written. */
  #sought: string | undefined
  #found: Change | undefined
  #isBelow = false

  constructor(top: TreeNode | undefined, pending?: Pending) {
    this.#top = top
    this.#pending = pending
    this.count = pending === undefined ? (top?.count ?? 0) : pending.below.count + pending.recent.growth
  }

  get isFolded(): boolean {
    return this.#pending === undefined
  }

  /** The Merkle tree under all recent changes. */
  get base(): TreeNode | undefined {
    return this.#pending === undefined ? this.#top : this.#pending.below.base
  }

  /** Folds all recent changes at once. */
  get top(): TreeNode | undefined {
    while (!this.isFolded) this.step()
    return this.#top
  }

  /** The number of changes that are not folded. */
  get changes(): number {
    return this.#pending === undefined ? 0 : this.#pending.changes + this.#pending.below.changes
  }

  /** The memory of the changes that are not folded. */
  get bytes(): number {
    return this.#pending === undefined ? 0 : this.#pending.bytes + this.#pending.below.bytes
  }

  /** The memory of the changes that no fold has been begun for. */
  get openBytes(): number {
    return this.#isSealed ? 0 : (this.#pending?.bytes ?? 0)
  }

  /** Announces a fold. Later changes are then put on top of this part, and not into a copy of its own changes. */
  seal(): void {
    this.#isSealed = true
  }

  /** Folds some changes. The order is that of the keys, so each leaf is read once. @returns the tree so far */
  step(): TreeNode | undefined {
    if (this.#pending === undefined) return this.#top
    const { below, recent } = this.#pending
    if (!below.isFolded) return below.step()
    if (this.#fold === undefined) {
      const rest = changesFrom(recent, '')
      this.#fold = { top: below.top, next: stepOf(rest), rest }
    }
    const fold = this.#fold
    // A read can fail here, so the changes count as folded only afterwards.
    fold.top = editAll(fold.top, fold.next)
    fold.next = stepOf(fold.rest)
    if (fold.next.length === 0) [this.#top, this.#pending, this.#fold] = [fold.top, undefined, undefined]
    return fold.top
  }

  get(key: string): Uint8Array | undefined {
    if (this.#pending === undefined) return valueIn(this.#top, key)
    const change = findChange(this.#pending.recent, key)
    const value = change === undefined ? this.#pending.below.get(key) : change.value
    this.#sought = key
    this.#found = change
    this.#isBelow = change?.isBelow ?? value !== undefined
    return value
  }

  rank(key: string): number {
    if (this.#pending === undefined) return rankIn(this.#top, key)
    return this.#pending.below.rank(key) + growthBefore(this.#pending.recent, key)
  }

  /**
   * Writes a value, or deletes the key for `undefined`.
   *
   * @param isDeferred - whether a folded part keeps the change beside its tree, as any other part must
   * @returns this part when there is nothing to delete
   */
  with(key: string, value: Uint8Array | undefined, isDeferred: boolean): Part {
    if (this.isFolded && !isDeferred) {
      const top = edit(this.#top, key, value)
      return top === this.#top ? this : new Part(top)
    }
    const { below = this, recent, changes = 0, bytes = 0 } = (this.#isSealed ? undefined : this.#pending) ?? {}
    const isKnown = recent !== undefined && this.#sought === key
    const old = isKnown ? this.#found : findChange(recent, key)
    const isBelow = isKnown ? this.#isBelow : (old?.isBelow ?? below.get(key) !== undefined)
    if (value === undefined && (old === undefined ? !isBelow : old.value === undefined)) return this
    const change = { key, value, isBelow, rankBelow: old?.rankBelow ?? -1 }
    return new Part(undefined, {
      below,
      recent: withChange(recent, change, old),
      changes: changes + Number(old === undefined),
      bytes: bytes + weightOf(change) - (old === undefined ? 0 : weightOf(old)),
    })
  }

  /** Yields the entries from `from` on, until a key lacks the prefix. */
  entries(prefix: string, from: string, hold: unknown): Generator<TreeEntry, undefined> {
    const pending = this.#pending
    return pending === undefined ? entriesIn(this.#top, prefix, from, hold) : merged(pending, prefix, from, hold)
  }
}

function stepOf(rest: Iterator<Change, undefined>): Change[] {
  const changes: Change[] = []
  for (let change; changes.length < STEP_CHANGES && (change = rest.next().value);) changes.push(change)
  return changes
}

function weightOf({ key, value }: Change): number {
  return CHANGE_BYTES + key.length + (value?.byteLength ?? 0)
}

function* merged(
  { below, recent }: Pending,
  prefix: string,
  from: string,
  hold: unknown,
): Generator<TreeEntry, undefined> {
  let older = below.entries(prefix, from, hold)
  let newer = changesFrom(recent, from)
  let entry = older.next().value
  let deletions = 0
  for (let change = newer.next().value; change?.key.startsWith(prefix); change = newer.next().value) {
    for (; entry !== undefined && entry[0] < change.key; entry = older.next().value) {
      deletions = 0
      yield entry
    }
    if (change.value !== undefined) {
      deletions = 0
      yield [change.key, change.value]
    } else if (++deletions === 3) {
      // A table that is used as a queue begins with all rows that were deleted since the last fold.
      const { key } = endOfGap(recent, change, below)
      older = below.entries(prefix, key, hold)
      newer = changesFrom(recent, key)
      entry = older.next().value
      deletions = 0
      continue
    }
    if (entry?.[0] === change.key) entry = older.next().value
  }
  for (; entry !== undefined; entry = older.next().value) yield entry
}
