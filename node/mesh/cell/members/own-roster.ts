import { roster } from '../../../../consensus/cell-state/index.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { originOf } from './membership-queries.ts'

interface RosterRow {
  peerId: string
  name: string
  role: string
  cell: string
  addresses: string[]
}

/** The other members in the roster of this node's cell. Only a full node has it. */
export function listOwnRoster({ cellState, membership }: Pick<Parts, 'cellState' | 'membership'>): RosterRow[] {
  const { peerId: self, cell } = membership.self
  const entries = cellState === undefined ? [] : [...roster(cellState.tree, originOf(membership))]
  return entries
    .filter(({ peerId, status }) => status === 'active' && peerId !== self)
    .map(({ peerId, name, role }) => ({ peerId, name: name || peerId, role, cell, addresses: [] }))
}
