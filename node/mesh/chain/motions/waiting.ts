// The decisions that wait for this operator, and those of other operators for which this one waits.
import { includesKey } from '../../../../consensus/chain/validators.ts'
import { command, elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { someOf } from '../../../base/cli/text.ts'
import { asUnknown, awaitingOthers, awaitingYou, bad, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isNewcomer } from '../../cell/index.ts'
import { operatorOf } from '../attestation-proposer.ts'
import { listRequests, listWaitingRequests } from '../recovery/requests.ts'
import type { MotionRow } from '../types.ts'
import { listArrivals } from './admission.ts'
import { hasCellVoted } from './cell-votes.ts'
import { idOf } from './rows.ts'
import { formatDeadline, shortId } from './text.ts'

export function listWaiting(node: NodeContext): Finding[] {
  if (isNewcomer(node)) return [describeAdmission(node)]
  // The new members of a cell that asks are approved by its words, and not by a plain vote.
  const apartFrom = listRequests(node).map(({ cell }) => cell)
  const rows = node.chain.state.motions.map((motion) => node.chain.motion(idOf(motion)))
  const isApart = ({ change }: MotionRow): boolean =>
    (change.type === 'cell-generation' || change.type === 'cell-members') && apartFrom.includes(change.cell)
  return [
    ...listWaitingRequests(node),
    ...rows.filter((row) => row.state === 'open' && !isApart(row)).flatMap((row) => describeMotion(node, row)),
    ...listArrivals(node).map(({ cell }) =>
      awaitingOthers(
        'invitation',
        `${cell} has used its ticket, and is proposed as an operator once its node has caught up`,
        `keep that node running; ${kairos('tasks')} shows why if this lasts`,
      ),
    ),
  ]
}

function describeMotion(node: NodeContext, row: MotionRow): Finding[] {
  const { change, text, by, awaited } = row
  const [id, until, { self }] = [shortId(row.id), formatDeadline(row), node.membership]
  const own = operatorOf(self.cell, node.chain.state)
  if (row.isAwaitedHere && !hasCellVoted(node, row.id)) {
    const vote = command('validator vote', [id], { if: 'chosen', on: self.role === 'full' ? 'here' : 'fellow' })
    const place = self.role === 'full' ? '' : ' on a full node'
    const document = change.type === 'resolution' && text.endsWith(`${change.document}`) ? change.document : null
    const first =
      document !== null
        ? `read it with ${kairos(`cat ${document}`)}, then `
        : change.type === 'operator-remove' && change.cell !== self.cell
          ? `move what ${change.cell} hosts for you, then `
          : ''
    const what = change.type === 'resolution' && document !== null ? `the resolution ${change.name}` : `"${text}"`
    const message = `${by} proposes ${what}, and your vote is awaited until ${until}`
    return [
      awaitingYou(
        { kind: 'motion', name: id },
        message,
        suggest`${first}run ${vote}${place}, or add --no to vote against it`,
      ),
    ]
  }
  if (!row.isOwn) return []
  const others = awaited.filter((name) => name !== own?.name)
  const who = others.length > 0 ? someOf(others) : 'the other validators of this cell'
  const remedy = suggest`they see the motion in the status of their nodes; ${command('validator withdraw', [id], { if: 'chosen' })} takes the motion back`
  return [awaitingOthers('motion', `"${text}" waits for the vote of ${who} until ${until}`, remedy)]
}

function describeAdmission({ chain, membership: { self }, privateKey }: NodeContext): Finding {
  const motion = chain.state.motions.findLast(
    ({ change }) => change.type === 'operator-set' && includesKey(change.members, privateKey.publicKey.raw),
  )
  const row = motion && chain.motion(idOf(motion))
  // The other validators of the inviter vote by themselves.
  const mover = motion && chain.state.operators.find(({ members }) => includesKey(members, motion.by))
  if (row?.state === 'open') {
    const message = `${self.cell} waits for the vote of ${someOf(row.awaited)} to become an operator, until ${formatDeadline(row)}`
    const remedy = `keep this node running; the operators see the motion ${shortId(row.id)} in the status of their nodes`
    const finding = awaitingOthers('admission', message, remedy)
    return row.awaited.every((name) => name === mover?.name) ? asUnknown(finding) : finding
  }
  // Whoever was invited without a vote must not be proposed again with one.
  const weight = motion?.change.type === 'operator-set' ? motion.change.weight : 1
  const terms = ['--cell', self.cell, '--weight', String(weight), '--member', self.peerId]
  const move = command('validator move operator', terms, { on: 'cells' })
  // This node cannot know whether its inviter is about to make the motion.
  if (row === undefined || row.state === 'carried')
    return asUnknown(
      awaitingOthers(
        'admission',
        `the cell ${self.cell} starts once the validators have admitted its operator`,
        suggest`keep this node running. With a ticket from ${elsewhere('invite', ['--operator'], { on: 'cells' })}, the inviter proposes that by itself. Otherwise ask an operator to run ${move}`,
      ),
    )
  const against = chain.state.operators.filter(({ members }) =>
    members.some((key) => motion!.no.map(peerIdOf).includes(peerIdOf(key))),
  )
  const why =
    row.state === 'defeated'
      ? `${someOf(against.map(({ name }) => name))} voted against it`
      : `it has ${row.state === 'lapsed' ? 'lapsed' : 'been withdrawn'}`
  return bad(
    'admission',
    `the motion to admit ${self.cell} has ended, because ${why}`,
    suggest`stop this node with ${command('stop')}, or ask an operator to propose it again with ${move}`,
  )
}
