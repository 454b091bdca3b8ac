import { withWeight } from '../../../consensus/chain/sites.ts'
import type { Member } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { callCell } from '../calls/index.ts'
import { findRemoval } from '../cell/index.ts'
import { letOperatorGo } from './peer-routes.ts'

/** Asks each operator whose vote is needed to remove this cell, one after another. @returns the first failure */
export async function askToGo(node: NodeContext, signal: AbortSignal): Promise<unknown> {
  const failures: unknown[] = []
  for (const { cell, name } of withWeight(node.chain.state.operators)) {
    const open = findRemoval(node.chain.state, node.membership.self.cell)
    if (open !== undefined && !node.chain.motion(open.id.toHex()).awaited.includes(name)) continue
    await callCell(node, letOperatorGo, {}, { cell, signal }).catch((error: unknown) => failures.push(error))
    signal.throwIfAborted()
  }
  return failures[0]
}

/**
 * Makes the motion that removes an operator without a vote, or votes for it, because that operator has asked. Its
 * departure changes no majority, so the owner of this cell is not asked.
 *
 * @throws {CodedError} E_FORBIDDEN, and as a motion does
 */
export async function letGo(node: NodeContext, { cell, peerId }: Member): Promise<void> {
  const { chain, membership, operations } = node
  const operator = chain.state.operators.find((one) => one.cell === cell)
  if (operator === undefined) return
  if (operator.weight > 0 || !membership.verifier.signersOf(cell).includes(peerId))
    throw new CodedError('E_FORBIDDEN', 'only a voting member of an operator without weight may ask for its removal', {
      hint: `run the command on a node that ${kairos('validators')} lists for this cell`,
    })
  const open = findRemoval(chain.state, cell)
  if (open === undefined) await operations.mesh.move({ type: 'operator-remove', cell }, {})
  else if (chain.motion(open.id.toHex()).isAwaitedHere) await operations.mesh.vote(open.id.toHex(), true)
}
