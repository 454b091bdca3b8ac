// A successor may ask for the name of the member that it replaces. It has an interim name until that member is revoked.
import { replacements, type Tree } from '../../../../consensus/cell-state/index.ts'

/** @returns the member whose successor this ticket invites */
export function findPredecessor(tree: Tree, nonce: Uint8Array): string | undefined {
  return replacements.entries(tree).find(([, record]) => Buffer.compare(record.nonce, nonce) === 0)?.[0]
}

export function formatInterimName(name: string, peerId: string): string {
  return `${name.slice(0, 48).toWellFormed()}-${peerId.slice(-4).toLowerCase()}`
}
