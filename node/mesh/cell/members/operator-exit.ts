// An operator leaves the mesh: one of its validators makes the motion, its others vote for it, and the other operators decide.
import { attestedOf, requestOf } from '../../../../consensus/cell-state/index.ts'
import { isOpen, isPending } from '../../../../consensus/chain/governance.ts'
import type { MeshState, Motion } from '../../../../consensus/chain/types.ts'
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { bad, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { exitMotions, operatorLeave } from '../agreed.ts'
import type { OperatorExitRow } from '../schemas.ts'

const LOOK_MS = 500

const formatId = ({ id }: Motion): string => Buffer.from(id).toString('hex')
const findOperator = ({ operators }: MeshState, name: string) => operators.find(({ cell }) => cell === name)

/** @returns the pending motion that removes an operator */
export function findRemoval({ motions, height }: MeshState, cell: string): Motion | undefined {
  return motions.find(
    (one) => one.change.type === 'operator-remove' && one.change.cell === cell && isPending(one, height),
  )
}

function mayVote({ chain: { state }, membership }: NodeContext, motion: Motion): boolean {
  const isSelf = (key: Uint8Array): boolean => peerIdOf(key) === membership.self.peerId
  const hasVoted = [...motion.yes, ...motion.no].some(isSelf)
  return !hasVoted && isOpen(motion, state.height + 1) && state.validators.some(({ key }) => isSelf(key))
}

/** A cell starts only when its operator has a seat, so a cell that has worked and is not on the chain has lost it. */
export function hasLostSeat({ chain, cellState, membership }: NodeContext): boolean {
  const { self, genesis, certificate } = membership
  if (findOperator(chain.state, self.cell) !== undefined || !chain.isCurrent) return false
  if (genesis.operators.some(({ cell }) => cell === self.cell)) return true
  const attested = cellState && attestedOf(cellState.tree)
  if (attested !== undefined) return attested.epoch <= chain.state.height
  if (certificate === undefined || chain.state.time <= certificate.issued) return false
  const { issuer } = certificate
  return membership.recall(issuer)?.cell === self.cell || membership.verifier.isKnownAsLeft(issuer, self.cell)
}

/** Stops this node once an epoch is final without the cell. A repeated call goes on with the same motion. */
export async function* leaveMesh(node: NodeContext, signal: AbortSignal): AsyncGenerator<OperatorExitRow> {
  const [{ chain }, { cell }] = [node, node.membership.self]
  if (!hasLostSeat(node)) yield await propose(node)
  while (findRemoval(chain.state, cell) !== undefined) await sleep(LOOK_MS, signal)
  if (findOperator(chain.state, cell) !== undefined)
    throw new CodedError('E_MOTION_REFUSED', `the motion was rejected or has lapsed, so ${cell} is still an operator`, {
      hint: 'keep its nodes running, and run the command again when the other operators agree',
    })
  try {
    yield { left: cell }
  } finally {
    node.stop()
  }
}

async function propose(node: NodeContext): Promise<OperatorExitRow> {
  const [{ chain, cellState, operations }, { cell }] = [node, node.membership.self]
  if (chain.state.operators.every((operator) => operator.cell === cell))
    throw new CodedError('E_MEMBER_LAST', `${cell} is the only operator, so the mesh cannot go on without it`, {
      hint: 'to end the mesh, stop its nodes with `kairos stop`',
    })
  const open = findRemoval(chain.state, cell)
  const motion = open ? formatId(open) : (await operations.mesh.move({ type: 'operator-remove', cell }, {})).id
  if (open !== undefined && mayVote(node, open)) await operations.mesh.vote(motion, true)
  if ((findOperator(chain.state, cell)?.validators.length ?? 0) <= 1) return { motion, needsOwnVotes: false }
  try {
    await cellState?.submit(requestOf(operatorLeave, { motion }))
    return { motion, needsOwnVotes: cellState === undefined }
  } catch (error) {
    if (codeOf(error) !== 'E_NO_QUORUM') throw error
    return { motion, needsOwnVotes: true }
  }
}

/** Votes for the motion by which this node's cell has agreed to leave. @returns a function that unsubscribes */
export function supportExit(node: NodeContext): () => void {
  let isVoting = false
  return node.chain.onFinal((_, state) => {
    const motion = findRemoval(state, node.membership.self.cell)
    if (motion === undefined || isVoting || !mayVote(node, motion)) return
    if (exitMotions.get(node.cellState!.tree, 'motion') !== formatId(motion)) return
    isVoting = true
    // After a failure, the next epoch tries again.
    void Promise.allSettled([node.operations.mesh.vote(formatId(motion), true)]).then(() => (isVoting = false))
  })
}

export function checkSeats(node: NodeContext): Finding[] {
  const [{ state }, { self }] = [node.chain, node.membership]
  if (hasLostSeat(node)) {
    const member = self.role === 'full' ? self.peerId : 'PEER'
    const terms = ['--name', self.cell, '--cell', self.cell, '--weight', '1', '--member', member]
    const motion = command('validator move operator', terms, { on: 'cells' })
    const message = `the cell ${self.cell} has lost its seat: it is no longer an operator, so its votes and reports do not count`
    return [
      bad('chain seat', message, suggest`stop its nodes if it has left; to return, ask an operator to run ${motion}`),
    ]
  }
  return state.operators.flatMap(({ cell, members }) => {
    const motion = findRemoval(state, cell)
    if (motion === undefined || !members.map(peerIdOf).includes(peerIdOf(motion.by))) return []
    const [vote, message] = [
      command('validator vote', [formatId(motion).slice(0, 12)], { if: 'chosen' }),
      `${cell} asks to leave the mesh`,
    ]
    if (mayVote(node, motion))
      return warning(
        'chain seat',
        message,
        suggest`run ${vote} to agree, or add --no; first move what ${cell} hosts for you`,
      )
    if (cell !== self.cell) return []
    return warning(
      'chain seat',
      message,
      suggest`keep this node running until the other operators have run ${{ ...vote, on: 'validators' }}`,
    )
  })
}
