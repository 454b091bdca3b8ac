import { withWeight } from '../../../consensus/chain/sites.ts'
import { hasVeto, powerOf, type MeshState } from '../../../consensus/chain/index.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { strictKeyFrom } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { currentMembers, type CellState } from '../cell/index.ts'
import { operatorOf } from './attestation-proposer.ts'
import type { ChainService } from './types.ts'

/**
 * A departing member is left out of attestations for this many epochs. If it has not left by then, it is listed again.
 */
export const LEAVING_EPOCHS = 60

export interface ReleaseInit {
  /** name of the cell */
  name: string
  cell: Pick<CellState, 'tree' | 'submit'>
  chain: Pick<ChainService, 'state' | 'onFinal'>
}

/**
 * Prepares the chain for a member's departure. If the chain needs the member's signature or vote, the cell first
 * attests a membership without it. In a cell of two, both must sign; with three validators, all must vote.
 *
 * @param isPatient - whether the member also stays while it has any power, because another operator may drop a validator too
 * @returns whether the chain can continue without the member; false if the signal aborted first
 * @throws {CodedError} if the cell cannot commit the command
 */
export async function release(
  init: ReleaseInit,
  peerId: string,
  signal: AbortSignal,
  isPatient: boolean,
): Promise<boolean> {
  const { name, cell, chain } = init
  const key = strictKeyFrom(peerId)
  // A voter that has just joined, or is still catching up, is not on the chain yet. Only this member can put it there.
  const hasHeir = currentMembers(cell.tree).some((one) => one.status === 'voter' && one.peerId !== peerId)
  if (hasHeir && !(await reaches(chain, (state) => !isOnlyMember(name, state, key), signal))) return false
  const isFree = (state: MeshState): boolean =>
    !isNeeded(name, state, key) && !(isPatient && hasHeir && sharesPower(state, key))
  if (isFree(chain.state)) return true
  await cell.submit({ type: 'member-leaving', peerId, until: chain.state.height + LEAVING_EPOCHS })
  return (await reaches(chain, isFree, signal)) || !isNeeded(name, chain.state, key)
}

function sharesPower({ operators, validators, nextValidators }: MeshState, key: Uint8Array): boolean {
  return withWeight(operators).length > 1 && powerOf(validators, key) + powerOf(nextValidators, key) > 0
}

/** @returns true when the chain's state is as wanted; false if the signal aborts first */
async function reaches(
  chain: ReleaseInit['chain'],
  isWanted: (state: MeshState) => boolean,
  signal: AbortSignal,
): Promise<boolean> {
  if (isWanted(chain.state)) return true
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const end = chain.onFinal((_, state) => {
    if (isWanted(state)) resolve(true)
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

function isOnlyMember(cell: string, state: MeshState, key: Uint8Array): boolean {
  const { members = [] } = operatorOf(cell, state) ?? {}
  return members.length === 1 && members.every((member) => equalBytes(member, key))
}

/** A cell's only member on the chain does not count, because no attestation can leave it out. */
function isNeeded(cell: string, state: MeshState, key: Uint8Array): boolean {
  const { members = [] } = operatorOf(cell, state) ?? {}
  const others = members.filter((member) => !equalBytes(member, key)).length
  if (others === 0) return false
  const isSigner = others < members.length && others * 2 <= members.length
  return isSigner || [state.validators, state.nextValidators].some((set) => hasVeto(set, key))
}

/** @throws {CodedError} E_TIMEOUT if the chain or the cell's attestations would stop without the member */
export function requireReleased(cell: string, state: MeshState, peerId: string, name: string): void {
  const key = strictKeyFrom(peerId)
  if (!isOnlyMember(cell, state, key) && !isNeeded(cell, state, key)) return
  throw new CodedError('E_TIMEOUT', `the chain still needs the signature or the vote of ${name}`, {
    hint:
      `keep ${name} running until the chain advances and the other voters have caught up with it, and run the command ` +
      `again; ${kairos('doctor')} shows what holds the chain up, and \`member rm --stolen\` on another member does not wait`,
  })
}
