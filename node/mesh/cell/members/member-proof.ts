import { hasProofSecret, proofOf, root, rosterKey } from '../../../../consensus/cell-state/index.ts'
import { cidText } from '../../../../consensus/light/text.ts'
import { beginSalting, provableAt } from '../state/proofs.ts'
import type { AttestingState } from '../types.ts'

/** Returns the blocks that lead from the attested root to a node's entry in the roster, or none if that root is not `wanted`. */
export async function proveMember(
  cellState: AttestingState | undefined,
  peerId: string,
  wanted: string,
  isOutsider: boolean,
): Promise<readonly Uint8Array[]> {
  if (cellState?.attested === undefined) return []
  const provable = await provableAt(cellState, cellState.attested)
  if (cidText(root(provable.tree).bytes) !== wanted) return []
  // Without a secret, the blocks of a path hold other entries of the state too.
  if (!isOutsider || hasProofSecret(provable.state)) return proofOf(provable, rosterKey(peerId))
  beginSalting(cellState).catch(() => undefined)
  return []
}
