import { lowerBound, type TreeNode } from './tree-node.ts'

type Maybe = TreeNode | undefined

export type TreeEntry = readonly [key: string, value: Uint8Array]

export function valueIn(node: Maybe, key: string): Uint8Array | undefined {
  while (node !== undefined) {
    if (node.layer === 0) return node.valueInLeaf(key)
    const { keys, values } = node.content
    const at = lowerBound(keys, key)
    if (keys[at] === key) return values[at]
    node = node.children[at]
  }
  return undefined
}

export function rankIn(node: Maybe, key: string): number {
  let count = 0
  while (node !== undefined) {
    const { keys, children } = node
    const at = lowerBound(keys, key)
    count += at
    for (let before = 0; before < at; before++) count += children[before]?.count ?? 0
    if (keys[at] === key) return count + (children[at]?.count ?? 0)
    node = children[at]
  }
  return count
}

/** Yields the entries from `from` on, until a key lacks the prefix. */
export function* entriesIn(top: Maybe, prefix: string, from: string, hold: unknown): Generator<TreeEntry, undefined> {
  const open = seek(top, from)
  // The caller may keep nothing but this generator, so the generator keeps the hold.
  if (open[0] !== undefined) open[0].hold = hold
  for (let place = open.at(-1); place !== undefined; place = open.at(-1)) {
    const { keys, values, children, at } = place
    const key = keys[at]
    if (key === undefined) {
      open.pop()
      continue
    }
    if (!key.startsWith(prefix)) return
    yield [key, values[at]!]
    place.at++
    for (let below = children[place.at]; below !== undefined; below = below.children[0]) open.push(placeIn(below, 0))
  }
}

/** The contents of a node, and the position of the next key to yield. */
interface Place extends Pick<TreeNode, 'keys' | 'values' | 'children'> {
  at: number
  hold?: unknown
}

/** The way down to the first key ≥ `from`. */
function seek(top: TreeNode | undefined, from: string): Place[] {
  const open: Place[] = []
  for (let node = top; node !== undefined;) {
    const place = placeIn(node, lowerBound(node.keys, from))
    open.push(place)
    if (place.keys[place.at] === from) break
    node = node.children[place.at]
  }
  return open
}

function placeIn({ content: { keys, values }, children }: TreeNode, at: number): Place {
  return { keys, values, children, at }
}
