import { isQuorum, powerOf, totalPower, type MeshState } from '../../../consensus/chain/index.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { strictKeyFrom } from '../../../protocols/admission/index.ts'
import type { CellState } from '../cell/index.ts'
import { operatorOf } from './attestation-proposer.ts'
import type { MeshService } from './types.ts'

/**
 * A departing member is left out of attestations for this many epochs. If it has not left by then, it is listed again.
 */
export const LEAVING_EPOCHS = 60

export interface ReleaseInit {
  /** name of the cell */
  name: string
  cell: Pick<CellState, 'submit'>
  mesh: Pick<MeshService, 'state' | 'onFinal'>
}

/**
 * Prepares the chain for a member's departure. If the chain needs the member's signature or vote, the cell first
 * attests a membership without it. In a cell of two, both must sign; with three validators, all must vote.
 *
 * @returns whether the chain can continue without the member; false if the signal aborted first
 * @throws {CodedError} if the cell cannot commit the command
 */
export async function release(init: ReleaseInit, peerId: string, signal: AbortSignal): Promise<boolean> {
  const { name, cell, mesh } = init
  const key = strictKeyFrom(peerId)
  if (!isNeeded(name, mesh.state, key)) return true
  await cell.submit({ type: 'member-leaving', peerId, until: mesh.state.height + LEAVING_EPOCHS })
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const end = mesh.onFinal((_, state) => {
    if (!isNeeded(name, state, key)) resolve(true)
  })
  const onAbort = (): void => resolve(false)
  signal.addEventListener('abort', onAbort)
  if (signal.aborted) onAbort()
  try {
    return await promise
  } finally {
    signal.removeEventListener('abort', onAbort)
    end()
  }
}

/** The last member of a cell is not needed: nobody is left to attest anything, and the chain keeps naming it. */
function isNeeded(cell: string, state: MeshState, key: Uint8Array): boolean {
  const { members = [] } = operatorOf(cell, state) ?? {}
  const others = members.filter((member) => !equalBytes(member, key)).length
  if (others === 0) return false
  const isSigner = others < members.length && others * 2 <= members.length
  return isSigner || [state.validators, state.nextValidators].some((set) => hasVeto(set, key))
}

export function hasVeto(validators: MeshState['validators'], key: Uint8Array): boolean {
  const [power, total] = [powerOf(validators, key), totalPower(validators)]
  return power > 0 && !isQuorum(total - power, total)
}
