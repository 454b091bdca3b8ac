import { isPending } from '../../../consensus/chain/governance.ts'
import { strictKeyFrom } from '../../../protocols/admission/index.ts'
import { roundedOmega } from '../../../protocols/phase/index.ts'
import { elsewhere, kairos, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { ChangeDocument, ChainService, MotionDocument, MotionRow, RecordOperations } from './types.ts'
import type { Change } from '../../../consensus/chain/types.ts'
import { inviteOperator } from './motions/admission.ts'
import { voteAsCell, withFellows, type Voter } from './motions/cell-votes.ts'
import { unknownMotion } from './motions/motions.ts'
import { idOf } from './motions/rows.ts'
import { withReport } from './reports/exported-reports.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { peerIdNamed } from '../membership/index.ts'

type ChainParts = Voter & Pick<Parts, 'proofs' | 'clock'>

/** A node this far behind, in epochs, does not know what the mesh agrees on now. */
const LARGEST_LAG = 20

/** The chain as the API and the command line see it: keys are text. */
export function createChainOperations(parts: ChainParts): RecordOperations {
  const { chain } = parts
  return {
    summary: () => chain.summary(),
    epochs: (options) => chain.epochs(options),
    epoch: (height) => chain.epoch(height),
    exportEpoch: async (height, from, report) => withReportOf(await chain.exportEpoch(height, from), report, parts),
    validators: () => chain.validators(),
    motions: async () => (await chain.motions()).map(documentOf),
    move: async (change, options) =>
      documentOf(await withFellows(parts, await chain.move(changeOf(change, parts), options), true)),
    vote: async (motion, yes) => documentOf(await voteAsCell(parts, find(chain, motion), yes)),
    inviteOperator: (terms, issue) => inviteOperator(parts, terms, issue),
    withdraw: async (motion) => documentOf(await chain.withdraw(find(chain, motion))),
  }
}

/** Without a node, the file proves this node's own report if it can, because proofs of the journal rest on that. */
async function withReportOf(file: Uint8Array, node: string | undefined, parts: ChainParts): Promise<Uint8Array> {
  const { membership, proofs } = parts
  const proving = withReport(file, keyOfMember(node ?? membership.self.peerId, parts), proofs)
  const proved = node === undefined ? ((await proving.catch(() => undefined)) ?? file) : await proving
  if (proved !== undefined) return proved
  throw new CodedError('E_REPORT_ABSENT', `the epoch has no report of ${node}`, {
    hint: suggest`${elsewhere('doctor')} on that node says why its reports are not counted; for a cell of more than 32 sites, run the command in that cell`,
  })
}

/** Returns the reasons why the chain is not advancing on this node. */
export function chainReasons({ chain }: Pick<Parts, 'chain'>): string[] {
  const { problem, behind } = chain.summary()
  if (problem !== null) return [`the chain: ${problem.message} (${problem.code})`]
  return behind > LARGEST_LAG ? [`the chain here is ${behind} epochs behind`] : []
}

function documentOf({ change, ...motion }: MotionRow): MotionDocument {
  if (!('members' in change)) return { ...motion, change }
  return { ...motion, change: { ...change, members: change.members.map(peerIdOf) } }
}

function changeOf(change: ChangeDocument, parts: ChainParts): Change {
  if (change.type === 'policy-set' && typeof change.policy.rhythm === 'number')
    return { ...change, policy: { ...change.policy, rhythm: roundedOmega(change.policy.rhythm) } }
  if (!('members' in change)) return change
  const members = change.members.map((member) => keyOfMember(member, parts)).sort(Buffer.compare)
  if (change.type !== 'operator-set') return { ...change, members }
  const { operators } = parts.chain.state
  const present = operators.find(({ cell }) => cell === change.cell)
  if (present === undefined && members.length === 0)
    throw new CodedError('E_MOTION_REFUSED', `the mesh has no operator with the cell ${change.cell}`, {
      hint: `the cells are ${operators.map(({ cell }) => cell).join(', ')}; a new operator needs --member, or ${kairos(`invite --operator ${change.cell}`)}`,
    })
  return { ...change, name: change.name ?? present?.name ?? change.cell, members }
}

/** @param text - any peer id, or the name of a known node */
export function keyOfMember(text: string, { membership }: Pick<Parts, 'membership'>): Uint8Array {
  const named = peerIdNamed(membership.members(), text)
  try {
    return strictKeyFrom(named ?? text)
  } catch (cause) {
    throw new CodedError('E_PEER_ID_INVALID', `${text} is neither a peer id nor a known name`, {
      hint: suggest`${kairos('peers')} lists the known nodes; for another node, run ${elsewhere('id')} on it and give its peer id`,
      cause,
    })
  }
}

/** @returns the full id of the motion with this prefix */
function find({ state }: ChainService, text: string): string {
  const all = state.motions.filter((motion) => idOf(motion).startsWith(text))
  const pending = all.filter((motion) => isPending(motion, state.height))
  const ids = (pending.length > 0 ? pending : all).map(idOf)
  const [id] = ids
  if (ids.length > 1)
    throw new CodedError('E_INVALID_INPUT', `${ids.length} motions begin with ${text}`, {
      hint: 'give a longer prefix of the id',
    })
  if (id === undefined) throw unknownMotion(text)
  return id
}
