// An operator leaves the mesh: its cell makes the motion, and the other operators decide.
import { decidesAlone } from '../../../../consensus/chain/sites.ts'
import { attestedOf } from '../../../../consensus/cell-state/index.ts'
import { isPending } from '../../../../consensus/chain/governance.ts'
import type { MeshState, Motion } from '../../../../consensus/chain/types.ts'
import { command, elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { optionalService } from '../../../base/host/feature.ts'
import { bad, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { OperatorExitRow } from '../schemas.ts'
import type { DepartureGuard } from '../types.ts'

const LOOK_MS = 500
const MOTION_LOOKS = 60

const departures = optionalService<DepartureGuard>('departures')

const formatId = ({ id }: Motion): string => id.toHex()
const findOperator = ({ operators }: MeshState, name: string) => operators.find(({ cell }) => cell === name)

/** @returns the pending motion that removes an operator */
export function findRemoval({ motions, height }: MeshState, cell: string): Motion | undefined {
  return motions.find(
    (one) => one.change.type === 'operator-remove' && one.change.cell === cell && isPending(one, height),
  )
}

/** A cell starts only when its operator has a seat, so a cell that has worked and is not on the chain has lost it. */
export function hasLostSeat({
  chain,
  cellState,
  membership,
}: Pick<NodeContext, 'chain' | 'cellState' | 'membership'>): boolean {
  const { self, genesis, certificate } = membership
  if (findOperator(chain.state, self.cell) !== undefined || !chain.isCurrent) return false
  if (genesis.operators.some(({ cell }) => cell === self.cell)) return true
  const attested = cellState && attestedOf(cellState.tree)
  if (attested !== undefined) return attested.epoch <= chain.state.height
  if (certificate === undefined || chain.state.time <= certificate.issued) return false
  const { issuer } = certificate
  return membership.recall(issuer)?.cell === self.cell || membership.verifier.isKnownAsLeft(issuer, self.cell)
}

/**
 * A node's own chain does not always show that its cell has left, but the others say so when they refuse it. That is
 * only a peer's word, so use this for messages, and `hasLostSeat` for decisions.
 */
export function isOutOfMesh(
  node: Pick<NodeContext, 'chain' | 'cellState' | 'membership' | 'network' | 'refusals'>,
): boolean {
  if (hasLostSeat(node)) return true
  if (!node.refusals.ofThisNode().some(({ code }) => code === 'E_OPERATOR_LEFT')) return false
  const isSeated = findOperator(node.chain.state, node.membership.self.cell) !== undefined
  return !isSeated || node.network.libp2p.getPeers().length === 0
}

/** Whether this full node is the first of a cell whose operator the validators have not admitted yet. */
export function isNewcomer(node: Pick<NodeContext, 'cell' | 'chain' | 'cellState' | 'membership'>): boolean {
  if (node.cell?.status.problem?.details?.kind !== 'not-admitted' || hasLostSeat(node)) return false
  // A later node of an operator says the same until it has caught up with the chain.
  const { self, certificate } = node.membership
  return certificate !== undefined && node.membership.recall(certificate.issuer)?.cell !== self.cell
}

/** Stops this node once an epoch is final without the cell. A repeated call goes on with the same motion. */
export async function* leaveMesh(node: NodeContext, signal: AbortSignal): AsyncGenerator<OperatorExitRow> {
  const [{ chain }, { cell }] = [node, node.membership.self]
  if (findOperator(chain.state, cell)?.weight === 0) yield* leaveWithoutVote(node, signal)
  else if (!hasLostSeat(node)) yield await propose(node)
  while (findRemoval(chain.state, cell) !== undefined) await sleep(LOOK_MS, signal)
  if (findOperator(chain.state, cell) !== undefined)
    throw new CodedError(
      'E_MOTION_REFUSED',
      `the motion was defeated or withdrawn, or has lapsed, so ${cell} is still an operator`,
      {
        hint: 'keep its nodes running, and run the command again when the other operators agree',
      },
    )
  try {
    yield { left: cell }
  } finally {
    node.stop()
  }
}

/** The other operators move and vote when they are asked. One that is away, or runs release 0.9.0, must vote by hand. */
async function* leaveWithoutVote(node: NodeContext, signal: AbortSignal): AsyncGenerator<OperatorExitRow> {
  const [{ chain }, { cell }] = [node, node.membership.self]
  const failure = await (await node.load(departures)).askToGo(signal)
  const isUnmoved = (): boolean => findOperator(chain.state, cell) !== undefined && !findRemoval(chain.state, cell)
  // This node learns of the motion a moment after its mover.
  for (let looks = 0; looks < (failure === undefined ? MOTION_LOOKS : 2) && isUnmoved(); looks++)
    await sleep(LOOK_MS, signal)
  if (isUnmoved())
    throw new CodedError(
      'E_NOT_VALIDATOR',
      `${cell} has no vote, and no other operator has made the motion to leave${failure === undefined ? '' : `: ${messageOf(failure)}`}`,
      {
        hint: suggest`try again, or ask another operator to run ${elsewhere('validator move remove-operator', [cell], { on: 'cells' })}`,
      },
    )
  const open = findRemoval(chain.state, cell)
  if (open !== undefined && open.carried === undefined && failure !== undefined)
    yield { motion: formatId(open), needsOwnVotes: false }
}

async function propose(node: NodeContext): Promise<OperatorExitRow> {
  const [{ chain, operations }, { cell }] = [node, node.membership.self]
  if (decidesAlone(chain.state, cell))
    throw new CodedError(
      'E_MEMBER_LAST',
      `${cell} is the only operator with a vote, so the mesh cannot go on without it`,
      {
        hint: `to end the mesh, stop its nodes with ${kairos('stop')}`,
      },
    )
  const open = findRemoval(chain.state, cell)
  const { id, isAwaitedHere } = await (open
    ? operations.mesh.vote(formatId(open), true)
    : operations.mesh.move({ type: 'operator-remove', cell }, {}))
  return { motion: id, needsOwnVotes: isAwaitedHere }
}

export function checkSeats(node: NodeContext): Finding[] {
  const { self } = node.membership
  if (!isOutOfMesh(node)) return []
  const member = self.role === 'full' ? self.peerId : 'PEER'
  const terms = ['--cell', self.cell, '--weight', '1', '--member', member]
  const motion = command('validator move operator', terms, { on: 'cells' })
  const message = `the cell ${self.cell} has left the mesh: it has lost its seat and is no longer an operator, so its votes and reports do not count`
  return [
    bad('chain seat', message, suggest`stop its nodes if it has left; to return, ask an operator to run ${motion}`),
  ]
}
