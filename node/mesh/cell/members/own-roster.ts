import { roster, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import type { RosterRow } from '../types.ts'
import { originOf } from './membership-queries.ts'

/** The other members in the roster of this node's cell. Only a full node has it. */
export function listOwnRoster({
  cellState,
  membership,
}: { membership: Pick<Parts['membership'], 'self' | 'genesis'> } & {
  cellState?: { tree: Tree } | undefined
}): RosterRow[] {
  const { peerId: self, cell } = membership.self
  const entries = cellState === undefined ? [] : [...roster(cellState.tree, originOf(membership))]
  return entries
    .filter(({ peerId, status }) => status === 'active' && peerId !== self)
    .map(({ peerId, name, role }) => ({ peerId, name: name || peerId, role, cell, addresses: [] }))
}
