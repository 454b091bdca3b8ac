// An operator votes once, on any of its full nodes. Each of its validators then signs that vote with its own power.
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { isOpen } from '../../../../consensus/chain/governance.ts'
import type { Motion } from '../../../../consensus/chain/types.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import { operatorOf } from '../attestation-proposer.ts'
import type { MotionRow } from '../types.ts'
import { cellVotes, voteRecord } from './commands.ts'
import { idOf, listUnvoted } from './rows.ts'

/** A validator that has not voted by then is busy or cut off, and votes when it can. */
const FELLOWS_MS = 10_000

export type Voter = Pick<Parts, 'chain' | 'membership' | 'cellState' | 'network'>

/** The peer ids of this cell's validators whose vote an open motion still lacks. */
function listOwing({ chain: { state }, membership }: Voter, motion: Motion | undefined): string[] {
  const operator = operatorOf(membership.self.cell, state)
  if (motion === undefined || operator === undefined || !isOpen(motion, state.height + 1)) return []
  return listUnvoted(motion, state, operator).map(peerIdOf)
}

const findMotion = ({ chain }: Voter, id: string): Motion | undefined =>
  chain.state.motions.find((one) => idOf(one) === id)

/** Whether the cell has recorded a vote, so that its owner has nothing more to do. */
export function hasCellVoted({ cellState }: Voter, id: string): boolean {
  return cellState !== undefined && cellVotes.get(cellState.tree, id) !== undefined
}

/** @throws {CodedError} as `chain.vote` does, and on a node that is no validator as the cell does */
export async function voteAsCell(node: Voter, id: string, yes: boolean): Promise<MotionRow> {
  const { chain, cellState, membership } = node
  const owing = cellState === undefined ? [] : listOwing(node, findMotion(node, id))
  const isValidator = chain.state.validators.some(({ key }) => peerIdOf(key) === membership.self.peerId)
  if (isValidator || owing.length === 0) return withFellows(node, await chain.vote(id, yes), yes)
  await cellState!.submit(requestOf(voteRecord, { motion: id, yes }))
  await untilFellowsHaveVoted(node, id)
  return chain.motion(id)
}

/** Passes this validator's vote on to the others of its cell. If the cell cannot record it, the row shows them as awaited. */
export async function withFellows(node: Voter, row: MotionRow, yes: boolean): Promise<MotionRow> {
  if (node.cellState === undefined || listOwing(node, findMotion(node, row.id)).length === 0) return row
  const recording = node.cellState.submit(requestOf(voteRecord, { motion: row.id, yes }))
  await recording.then(
    () => untilFellowsHaveVoted(node, row.id),
    () => undefined,
  )
  return findMotion(node, row.id) === undefined ? row : node.chain.motion(row.id)
}

async function untilFellowsHaveVoted(node: Voter, id: string): Promise<void> {
  const isDone = (): boolean => listOwing(node, findMotion(node, id)).every((peerId) => !node.network.link(peerId))
  if (isDone()) return
  const { promise, resolve } = Promise.withResolvers<void>()
  const [late, unlisten] = [
    setTimeout(resolve, FELLOWS_MS).unref(),
    node.chain.onFinal(() => void (isDone() && resolve())),
  ]
  await promise
  clearTimeout(late)
  unlisten()
}

/** The votes that the cell has recorded, and that this validator has not signed yet. */
export function listDueVotes(node: Voter): { id: string; yes: boolean }[] {
  return node.chain.state.motions.flatMap((motion) => {
    const recorded = node.cellState && cellVotes.get(node.cellState.tree, idOf(motion))
    const isDue = recorded !== undefined && listOwing(node, motion).includes(node.membership.self.peerId)
    return isDue ? { id: idOf(motion), yes: recorded.yes } : []
  })
}
