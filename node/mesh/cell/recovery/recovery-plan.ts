import {
  generationOf,
  members,
  countListedPins,
  revocationOf,
  revocations,
  rosterEntry,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { founderOf, type Genesis } from '../../../../protocols/admission/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peerIdNamed } from '../../membership/index.ts'
import { certifiedName, originOf, currentMembers } from '../members/membership-queries.ts'
import type { StoppedCell, SurvivingState } from './stopped-cell.ts'
import { readSuperseded } from './superseded.ts'

export interface NamedNode {
  peerId: string
  name: string
}

/** What `cell recover` will keep and what may be lost. */
export interface RecoveryPlan {
  cell: string
  /** The number of the new generation. */
  generation: number
  /** The end of this node's log. Of several survivors, the one with the highest term and then index has the most. */
  lastEntry: { term: number; index: number; time: string }
  /** Entries that are kept although this node did not know them to be committed. */
  unconfirmedEntries: number
  /** Whether the Raft log is damaged, so that the recovery starts from the stored state alone. */
  isLogDamaged: boolean
  pins: number
  /** Pins of which no copy is allocated to this node. */
  pinsHeldElsewhere: number
  revocations: number
  leftBehind: NamedNode[]
  /** Nodes whose certificates are revoked with the recovery. */
  revoked: NamedNode[]
}

/**
 * @param remove - peer ids or names of nodes to revoke
 * @throws {CodedError} E_MEMBER_UNKNOWN, E_INVALID_INPUT
 */
export async function planRecovery(
  stopped: StoppedCell,
  { state: { tree, applied }, unconfirmed, isLogDamaged }: SurvivingState,
  remove: readonly string[],
): Promise<RecoveryPlan> {
  const { self, genesis, directory } = stopped
  const leftBehind = currentMembers(tree)
    .filter(({ peerId }) => peerId !== self.peerId)
    .map(({ peerId }) => named(genesis, tree, peerId))
  const known = Math.max(generationOf(tree)?.number ?? 0, (await readSuperseded(directory))?.number ?? 0)
  return {
    cell: self.cell,
    generation: known + 1,
    lastEntry: { term: applied.term, index: applied.index, time: new Date(applied.time).toISOString() },
    unconfirmedEntries: unconfirmed,
    isLogDamaged: isLogDamaged === true,
    pins: countListedPins(tree),
    pinsHeldElsewhere: countListedPins(tree) - countListedPins(tree, self.peerId),
    revocations: [...revocations(tree)].length,
    leftBehind,
    revoked: [...new Set(remove.map((text) => memberMeant(stopped, tree, text)))].map((id) => named(genesis, tree, id)),
  }
}

function named(genesis: Genesis, tree: Tree, peerId: string): NamedNode {
  return { peerId, name: certifiedName(tree, peerId) || (founderOf(genesis, peerId)?.name ?? peerId) }
}

function memberMeant(stopped: StoppedCell, tree: Tree, text: string): string {
  const { genesis, self } = stopped
  const known = [...members(tree)]
    .filter(({ peerId }) => revocationOf(tree, peerId) === undefined)
    .map(({ peerId }) => named(genesis, tree, peerId))
  const isPeerId = /^\w+$/.test(text) && rosterEntry(tree, originOf(stopped), text) !== undefined
  const peerId = isPeerId ? text : peerIdNamed(known, text)
  if (peerId === undefined)
    throw new CodedError('E_MEMBER_UNKNOWN', `the cell has no member ${text}`, {
      hint: `its members are ${known.map(({ name }) => name).join(', ')}`,
    })
  if (peerId === self.peerId)
    throw new CodedError('E_INVALID_INPUT', `${text} is this node, which cannot remove itself`, {
      hint: 'name only the nodes that are lost or stolen',
    })
  return peerId
}
