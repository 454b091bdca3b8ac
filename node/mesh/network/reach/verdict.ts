import type { Scope } from '../addresses/address-scope.ts'
import type { Reachability } from '../types.ts'

export const REACHABILITIES = ['public', 'hidden', 'local', 'unknown'] as const

/** What came of asking one member to dial back. */
export interface Evidence {
  /** The scope of the member's address. */
  scope: Exclude<Scope, 'machine'>
  /** The member is in one of this node's own subnets, so no router stands between the two. */
  isNeighbour: boolean
  outcome: 'pending' | 'reached' | 'failed'
}

/**
 * Decides whether members can dial this node. The farthest members know best: a neighbour also reaches a node that the
 * router hides from everybody else.
 *
 * @param own - the scopes of the node's own addresses
 */
export function reachabilityOf(own: Scope[], evidence: Evidence[]): Reachability {
  if (own.length === 0) return 'hidden'
  const outside = evidence.filter(({ scope }) => scope === 'internet')
  const farthest = [outside.filter(({ isNeighbour }) => !isNeighbour), outside, evidence].find(
    (some) => some.length > 0,
  )
  const hasPublicAddress = own.includes('internet')
  if (farthest === undefined) return hasPublicAddress ? 'unknown' : 'local'
  if (farthest.some(({ outcome }) => outcome === 'reached')) {
    if (outside.length > 0) return 'public'
    return hasPublicAddress ? 'unknown' : 'local'
  }
  if (farthest.some(({ outcome }) => outcome === 'failed')) return 'hidden'
  return outside.length > 0 || hasPublicAddress ? 'unknown' : 'local'
}
