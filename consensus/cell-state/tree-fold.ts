import { edit, insert } from './tree-edit.ts'
import { layerOf, lowerBound, TreeNode } from './tree-node.ts'
import type { Change } from './tree-recent.ts'

type Maybe = TreeNode | undefined

/**
 * Gives the tree that one edit after the other would give, but copies each node once. Only the few changes that split
 * or join nodes are made one by one.
 *
 * @param changes - in the order of their keys
 */
export function editAll(top: Maybe, changes: readonly Change[]): Maybe {
  const plain: Change[] = []
  for (const change of changes) {
    const { key, value, isBelow } = change
    if (!isBelow && value === undefined) continue
    const layer = isBelow ? 0 : layerOf(key)
    if (layer === 0) plain.push(change)
    else top = insert(top, key, value!, layer)
  }
  const innerDeletions: string[] = []
  if (plain.length > 0) top = editBelow(top, plain, innerDeletions)
  return innerDeletions.reduce<Maybe>((node, key) => edit(node, key, undefined), top)
}

function editBelow(node: Maybe, changes: readonly Change[], innerDeletions: string[]): Maybe {
  if (node === undefined || node.layer === 0) return editLeaf(node, changes)
  const { keys } = node
  const [values, children] = [node.values.slice(), node.children.slice()]
  for (let from = 0, to = 1; from < changes.length; from = to++) {
    const { key, value } = changes[from]!
    const at = lowerBound(keys, key)
    if (keys[at] !== key) {
      while (to < changes.length && (at === keys.length || changes[to]!.key < keys[at]!)) to++
      children[at] = editBelow(children[at], changes.slice(from, to), innerDeletions)
    } else if (value === undefined) innerDeletions.push(key)
    else values[at] = value
  }
  return new TreeNode(node.layer, keys, values, children)
}

function editLeaf(leaf: Maybe, changes: readonly Change[]): Maybe {
  const old = leaf?.passingContent ?? { keys: [], values: [] }
  const [keys, values] = [old.keys.slice(), old.values.slice()]
  for (const { key, value, isBelow } of changes) {
    const at = lowerBound(keys, key)
    if (value === undefined) for (const list of [keys, values]) list.splice(at, 1)
    else if (isBelow) values[at] = value
    else {
      keys.splice(at, 0, key)
      values.splice(at, 0, value)
    }
  }
  if (keys.length === 0) return undefined
  const node = new TreeNode(0, keys, values, [])
  // As a block it no longer keeps the old leaf alive, and its decoded entries die young.
  node.settle()
  return node
}
