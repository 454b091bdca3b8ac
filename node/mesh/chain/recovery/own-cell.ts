import {
  certificates,
  generationOf,
  memberOf,
  revocationOf,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { decidesAlone } from '../../../../consensus/chain/sites.ts'
import { isQuorum, totalPower, type CellEntry, type MeshState } from '../../../../consensus/chain/index.ts'
import { pulseMs } from '../../../../consensus/chain/pace.ts'
import { includesKey, powerOf } from '../../../../consensus/chain/validators.ts'
import { certificateCodec } from '../../../../protocols/admission/index.ts'
import { factsOf, operatorOf } from '../attestation-proposer.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { ChangeDocument } from '../types.ts'

/** Epochs are older than the cell's state by more than this only if they were lost or put back. */
const OLD_EPOCHS_MS = 300_000

/** Whether the cell was recovered or restored, and the chain does not have that generation yet. */
export function isUnrecorded(cell: string, tree: Tree, state: MeshState): boolean {
  const operator = operatorOf(cell, state)
  return operator !== undefined && (generationOf(tree)?.number ?? 0) > (operator.generation ?? 0)
}

/** Returns the entry of this node's cell in a chain that is recovered without some operators. */
export function entryOf(cell: string, tree: Tree, state: MeshState, without: readonly string[]): CellEntry | undefined {
  const known = operatorOf(cell, state)
  if (known === undefined) return undefined
  const generation = generationOf(tree)?.number ?? 0
  // A new generation has only the members that its own state names.
  const own = isUnrecorded(cell, tree, state) ? { ...known, generation, members: [] } : known
  const others = state.operators.filter((one) => one !== known && !without.includes(one.cell))
  const facts = factsOf(cell, tree, { ...state, operators: [own, ...others] })
  if (facts === undefined) return undefined
  const { members } = facts
  // Every remaining validator signs, so that each of them stops voting for good. The cell's next attestation may name fewer.
  const voting = members.filter((key) => includesKey(known.validators, key) || powerOf(state.validators, key) > 0)
  const validators = voting.length > 0 ? voting.slice(0, state.policy.maxValidators) : facts.validators
  return { generation, members, validators }
}

function isRemoved(tree: Tree, key: Uint8Array): boolean {
  const peerId = peerIdOf(key)
  return memberOf(tree, peerId)?.status === 'removed' || revocationOf(tree, peerId) !== undefined
}

/** Whether the cell has removed so many of its members on the chain that the others can never sign for it again. */
export function lacksSigners(cell: string, tree: Tree, state: MeshState): boolean {
  const { members = [] } = operatorOf(cell, state) ?? {}
  return members.length > 0 && members.filter((key) => isRemoved(tree, key)).length * 2 >= members.length
}

/** Whether the cell is the only operator, and the chain cannot continue with its validators, members or generation. */
function needsRecovery(cell: string, tree: Tree, state: MeshState): boolean {
  if (!decidesAlone(state, cell)) return false
  if (isUnrecorded(cell, tree, state) || lacksSigners(cell, tree, state)) return true
  const left = state.validators.filter(({ key }) => !isRemoved(tree, key))
  return !isQuorum(totalPower(left), totalPower(state.validators))
}

/**
 * Whether other operators may have joined in epochs that this node has lost: its epochs are older than the state that its
 * generation began with, and the cell has invited another cell. A recovery would then split the mesh, so a person must ask for it.
 */
function mayHaveOtherOperators(cell: string, tree: Tree, state: MeshState): boolean {
  const began = generationOf(tree)?.previous.time ?? 0
  const marginMs = state.height === 0 ? 0 : state.policy.idleEpochMs + pulseMs(state.policy) + OLD_EPOCHS_MS
  if (state.time + marginMs > began) return false
  const isOfOtherCell = (bytes: Uint8Array): boolean => {
    const certificate = certificateCodec.decode(bytes)
    return certificate.role === 'full' && certificate.cell !== cell
  }
  return (
    isUnrecorded(cell, tree, state) && [...certificates(tree)].some(({ certificate }) => isOfOtherCell(certificate))
  )
}

/** Says whether the only operator recovers its chain by itself, or waits to be asked; undefined if it needs no recovery. */
export function findOwnRecovery(cell: string, tree: Tree, state: MeshState): 'due' | 'undecided' | undefined {
  if (!needsRecovery(cell, tree, state)) return undefined
  return mayHaveOtherOperators(cell, tree, state) ? 'undecided' : 'due'
}

/** Returns the change of this cell that the other operators must accept before its attestations count again. */
export function changeToAccept(cell: string, tree: Tree, state: MeshState): ChangeDocument | undefined {
  const isNew = isUnrecorded(cell, tree, state)
  if (decidesAlone(state, cell) || !(isNew || lacksSigners(cell, tree, state))) return undefined
  const entry = entryOf(cell, tree, state, [])
  if (entry === undefined) return undefined
  const members = entry.members.map(peerIdOf)
  return isNew
    ? { type: 'cell-generation', cell, generation: entry.generation, members }
    : { type: 'cell-members', cell, members }
}
