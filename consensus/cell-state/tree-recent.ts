/** The newest write of a key that the Merkle tree does not have yet. */
export interface Change {
  readonly key: string
  /** Undefined if the key is deleted. */
  readonly value: Uint8Array | undefined
  /** Whether the state below the changes has this key. */
  readonly isBelow: boolean
  /** The number of lesser keys in the state below the changes, or -1 until it is needed. */
  rankBelow: number
}

/** Changes in the order of their keys, as an AVL tree that is never changed. Its shape is no part of the state. */
export interface Recent {
  readonly left: Maybe
  readonly change: Change
  readonly right: Maybe
  readonly height: number
  /** The keys that this subtree adds, less those that it deletes. */
  readonly growth: number
}

type Maybe = Recent | undefined

const heightOf = (node: Maybe): number => node?.height ?? 0
const growthOf = (node: Maybe): number => node?.growth ?? 0

function join(left: Maybe, change: Change, right: Maybe): Recent {
  const own = Number(change.value !== undefined) - Number(change.isBelow)
  const height = 1 + Math.max(heightOf(left), heightOf(right))
  return { left, change, right, height, growth: growthOf(left) + own + growthOf(right) }
}

function balance(left: Maybe, change: Change, right: Maybe): Recent {
  if (left !== undefined && left.height > heightOf(right) + 1) {
    const inner = left.right
    if (heightOf(left.left) >= heightOf(inner)) return join(left.left, left.change, join(inner, change, right))
    return join(join(left.left, left.change, inner!.left), inner!.change, join(inner!.right, change, right))
  }
  if (right !== undefined && right.height > heightOf(left) + 1) {
    const inner = right.left
    if (heightOf(right.right) >= heightOf(inner)) return join(join(left, change, inner), right.change, right.right)
    return join(join(left, change, inner!.left), inner!.change, join(inner!.right, right.change, right.right))
  }
  return join(left, change, right)
}

/** @param old - the change of the same key, from `findChange` */
export function withChange(node: Maybe, change: Change, old: Change | undefined): Recent {
  if (node === undefined || node.change === old) return join(node?.left, change, node?.right)
  return change.key < node.change.key
    ? balance(withChange(node.left, change, old), node.change, node.right)
    : balance(node.left, node.change, withChange(node.right, change, old))
}

/** Comparing keys is most of the work, so it looks for equality only at the end. */
export function findChange(node: Maybe, key: string): Change | undefined {
  let last: Change | undefined
  while (node !== undefined) {
    const isBefore = key < node.change.key
    if (!isBefore) last = node.change
    node = isBefore ? node.left : node.right
  }
  return last?.key === key ? last : undefined
}

/** The keys that the changes before `key` add, less those that they delete. */
export function growthBefore(node: Maybe, key: string): number {
  let growth = 0
  while (node !== undefined) {
    const isBefore = node.change.key < key
    if (isBefore) growth += node.growth - growthOf(node.right)
    node = isBefore ? node.right : node.left
  }
  return growth
}

/** Returns the last change that no present key separates from this one. It finds the end of a run of deletions. */
export function endOfGap(top: Recent, first: Change, below: { rank(key: string): number }): Change {
  const rankBelow = (change: Change): number =>
    change.rankBelow < 0 ? (change.rankBelow = below.rank(change.key)) : change.rankBelow
  const rank = rankBelow(first) + growthBefore(top, first.key)
  let [last, before] = [first, 0]
  for (let node: Maybe = top; node !== undefined;) {
    if (rankBelow(node.change) + before + growthOf(node.left) > rank) node = node.left
    else {
      last = node.change
      before += node.growth - growthOf(node.right)
      node = node.right
    }
  }
  return last
}

export function* changesFrom(node: Maybe, from: string): Generator<Change, undefined> {
  const open: Recent[] = []
  for (;;) {
    while (node !== undefined) {
      const isWanted = node.change.key >= from
      if (isWanted) open.push(node)
      node = isWanted ? node.left : node.right
    }
    const next = open.pop()
    if (next === undefined) return
    yield next.change
    node = next.right
  }
}
