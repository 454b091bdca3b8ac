import { Draft } from '../../../consensus/chain/draft.ts'
import { applyCommand } from '../../../consensus/chain/governance.ts'
import type { Signatures } from '../../../consensus/chain/signed-bytes.ts'
import type { MeshState } from '../../../consensus/chain/types.ts'

/** @returns an error code if the command is refused */
export function checkGovernance(state: MeshState, bytes: Uint8Array, signatures: Signatures): string | undefined {
  return applyCommand(new Draft(state), bytes, signatures)
}
