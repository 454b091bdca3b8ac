/** Decides whether a pin may end because another pin of this cell has the same blocks. */
import { pinOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { checkStored } from './check-stored.ts'

const holdersOf = (tree: Tree, cid: string): readonly string[] => pinOf(tree, cid)?.allocations ?? []

/** A member that holds both pins deletes nothing that is still needed. Any other member relies on a copy elsewhere. */
export function staysPut(tree: Tree, replaced: string, successor: string): boolean {
  return holdersOf(tree, replaced).every((peerId) => holdersOf(tree, successor).includes(peerId))
}

/** Has the members that keep a pin hash it. The others are about to give up their blocks, and must not vouch for it. */
export function hashAtHolders(node: NodeContext, cid: string, signal: AbortSignal): ReturnType<typeof checkStored> {
  const holders = holdersOf(node.cellState!.tree, cid)
  return checkStored(node, { cell: node.membership.self.cell, roots: [cid], holders }, signal)
}
