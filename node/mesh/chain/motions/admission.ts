// `kairos invite --operator`. The cell records the invitation, and one of its validators moves the admission by itself.
import { peerIdFromString } from '@libp2p/peer-id'
import { listRedeemers, requestOf, revocationOf, ticketVoid } from '../../../../consensus/cell-state/index.ts'
import { problemOfWeights } from '../../../../consensus/chain/governance.ts'
import { isVersion9, withWeight } from '../../../../consensus/chain/sites.ts'
import type { Change, MeshState, Motion } from '../../../../consensus/chain/types.ts'
import { includesKey, isQuorum, powerOf } from '../../../../consensus/chain/validators.ts'
import { parseTicket, strictKeyFrom } from '../../../../protocols/admission/index.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { weightOf } from '../../../../protocols/shared/weight.ts'
import { ERRORS } from '../../../base/host/errors.ts'
import type { Parts } from '../../../base/host/node-context.ts'
import type { InviteDocument } from '../../membership/index.ts'
import { operatorOf } from '../attestation-proposer.ts'
import { syncClient } from '../sync/sync.ts'
import type { RecordOperations } from '../types.ts'
import { withFellows, type Voter } from './cell-votes.ts'
import { invitationEnd, invitations, operatorInvite, type Invitation } from './commands.ts'
import { idOf } from './rows.ts'

/** A newcomer has caught up when it lacks at most this many epochs. The chain may need its vote right afterwards. */
const LARGEST_LAG = 16
const ASK_MS = 2000

type Inviter = Voter & Pick<Parts, 'clock'>

function refuse(message: string, hint: string): CodedError {
  return new CodedError('E_INVALID_INPUT', message, { hint })
}

/** @throws {CodedError} E_INVALID_INPUT, E_NOT_IN_ROLE, and as the cell does */
export async function inviteOperator(
  node: Inviter,
  ...[{ cell, weight: chosen }, issue]: Parameters<RecordOperations['inviteOperator']>
): Promise<InviteDocument> {
  const [{ cellState, membership }, { state }] = [node, node.chain]
  const voters = withWeight(state.operators)
  if (cellState === undefined || !voters.some((one) => one.cell === membership.self.cell))
    throw new CodedError('E_NOT_IN_ROLE', 'only a full node of an operator with a vote can invite an operator', {
      hint: `${kairos('validators')} lists these nodes`,
    })
  if (state.operators.some((one) => one.cell === cell || one.name === cell))
    throw new CodedError('E_INVALID_INPUT', `${cell} is an operator already`, {
      hint: suggest`choose another name; to add a machine to ${cell}, run ${elsewhere('invite')} there, and to change its vote, run ${kairos(`validator move operator --cell ${cell} --weight N`)}`,
      details: { kind: 'operator-exists' },
    })
  const weight = chosen ?? Math.min(...voters.map((one) => one.weight))
  const code =
    weight === 0 && !isVersion9(state.policy) ? 'E_GOVERNANCE_VERSION' : problemOfWeights([...voters, { weight }])
  if (code !== undefined) throw refuse(`${cell} cannot join with the weight ${weight}`, ERRORS[code]!.meaning)
  await cellState.read()
  const document = await issue({ cell, rights: weight === 0 ? ['issue'] : ['issue', 'found'] })
  const former = invitations.get(cellState.tree, cell)
  if (former !== undefined)
    await cellState.submit(requestOf(ticketVoid, { nonce: Uint8Array.fromHex(former.nonce), expires: former.expires }))
  const { nonce, expires } = parseTicket(document.ticket)
  for (const [other, one] of invitations.entries(cellState.tree))
    if (one.expires < node.clock.earliest() && findNewcomer(node, one) === undefined)
      await cellState.submit(requestOf(invitationEnd, { cell: other, nonce: one.nonce }))
  await cellState.submit(requestOf(operatorInvite, { cell, nonce: nonce.toHex(), expires, weight }))
  const [total, own] = [weightOf(voters), voters.filter((one) => one.cell === membership.self.cell)]
  const awaited = isQuorum(weightOf(own), total) ? [] : voters.filter((one) => !own.includes(one))
  const isNeeded = !isQuorum(total, total + weight)
  return {
    ...document,
    operator: { weight, share: weight / (total + weight), isNeeded, awaited: awaited.map(({ name }) => name) },
  }
}

function findNewcomer({ cellState }: Voter, { nonce }: Invitation): string | undefined {
  return listRedeemers(cellState!.tree, Uint8Array.fromHex(nonce))[0]
}

/** The invitations whose tickets have been used. */
export function listArrivals(node: Voter): (Invitation & { cell: string; peerId: string })[] {
  const all = node.cellState === undefined ? [] : [...invitations.entries(node.cellState.tree)]
  return all.flatMap(([cell, one]) => {
    const peerId = findNewcomer(node, one)
    return peerId === undefined ? [] : { ...one, cell, peerId }
  })
}

/** Of the cell's validators that this node reaches, the first one moves. */
function isMover({ chain: { state }, membership: { self }, network }: Voter): boolean {
  const validators = operatorOf(self.cell, state)?.members.filter((key) => powerOf(state.validators, key) > 0) ?? []
  return validators.map(peerIdOf).find((peerId) => peerId === self.peerId || network.link(peerId)) === self.peerId
}

async function hasCaughtUp({ chain, network }: Voter, peerId: string): Promise<boolean> {
  if (network.link(peerId) === undefined) await network.connect(peerId, AbortSignal.timeout(ASK_MS))
  const head = await syncClient(network.libp2p).head(peerIdFromString(peerId), AbortSignal.timeout(ASK_MS))
  return head.height >= Math.max(1, chain.state.height - LARGEST_LAG)
}

/** Another operator may name the same key with other terms. This cell has not agreed to those. */
function findOwnAdmission({ chain }: Voter, key: Uint8Array): Motion | undefined {
  const admits = ({ change }: Motion): boolean => change.type === 'operator-set' && includesKey(change.members, key)
  return chain.state.motions.find((one) => admits(one) && chain.motion(idOf(one)).isOwn)
}

/** An admitted operator gets its power two epochs later. A motion that is made in between would carry without its vote. */
export function isSeatingOperator(state: Pick<MeshState, 'operators' | 'validators' | 'nextValidators'>): boolean {
  const hasPower = (validators: MeshState['validators'], members: readonly Uint8Array[]): boolean =>
    members.some((key) => powerOf(validators, key) > 0)
  return state.operators.some(
    ({ members }) => hasPower(state.nextValidators, members) && !hasPower(state.validators, members),
  )
}

/** Moves each newcomer that has caught up. The invitation then ends, so that a defeated motion is not made again. */
export async function admitArrivals(node: Voter): Promise<void> {
  const { chain, cellState } = node
  if (!chain.isCurrent || !isMover(node)) return
  for (const { cell, peerId, weight, nonce } of listArrivals(node)) {
    const key = strictKeyFrom(peerId)
    const change: Change = { type: 'operator-set', name: cell, cell, weight, members: [key] }
    // The mover may have been killed between its motion and the end of the invitation.
    const made = findOwnAdmission(node, key)
    if (made !== undefined) await withFellows(node, chain.motion(idOf(made)), true)
    else if (operatorOf(cell, chain.state) === undefined && revocationOf(cellState!.tree, peerId) === undefined) {
      if (!(await hasCaughtUp(node, peerId).catch(() => false)) || isSeatingOperator(chain.state)) continue
      await withFellows(node, await chain.move(change, {}), true)
    }
    await cellState!.submit(requestOf(invitationEnd, { cell, nonce }))
  }
}
