// Whom a query is about. A node meets only some of the members, and after a restart it has met none that is away.
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { peerIdOf, type Introduction } from '../../mesh/network/index.ts'
import type { QueryRow } from './routes.ts'
import { membersThrough, reportUnlisted } from './walk.ts'

const LIST_MS = 5000
export const ASKED_OF_CELL = 3

type Node = Pick<Parts, 'network' | 'membership' | 'cellState'>

/** Adds further members to the known ones, and names those that were known only by their peer id. */
export function mergeMembers(known: readonly Introduction[], further: readonly Introduction[]): Introduction[] {
  const all = new Map(known.map((member) => [member.peerId, member]))
  for (const member of further) {
    const met = all.get(member.peerId)
    if (met === undefined) all.set(member.peerId, member)
    else if (met.name === met.peerId && met.cell === member.cell) all.set(met.peerId, { ...met, name: member.name })
  }
  return [...all.values()]
}

/** Asks for the roster of each cell whose state this node does not have. @returns also a row for each cell that gave none */
export async function askRosters(node: Node, known: readonly Introduction[], ended: AbortSignal) {
  const [{ libp2p }, { self }] = [node.network, node.membership]
  const isConnected = ({ peerId }: Introduction): boolean => libp2p.getConnections(peerIdOf(peerId)).length > 0
  const fullNodes = known.filter(
    ({ role, cell }) => role === 'full' && (node.cellState === undefined || cell !== self.cell),
  )
  const [members, failures] = [[] as Introduction[], [] as QueryRow[]]
  const askCell = async ([cell, ofCell]: [string, Introduction[]]): Promise<void> => {
    const asked = (ofCell.some(isConnected) ? ofCell.filter(isConnected) : ofCell).slice(0, ASKED_OF_CELL)
    const list = membersThrough(libp2p, anySignal([ended, AbortSignal.timeout(LIST_MS)]), true)
    // The answers are merged, because a full node may be behind its cell.
    const errors: unknown[] = []
    const lists = await Promise.all(asked.map((one) => list(one).catch((error: unknown) => void errors.push(error))))
    members.push(
      ...lists.flatMap((some) => some ?? []).filter((one) => one.cell === cell && one.peerId !== self.peerId),
    )
    if (errors.length === asked.length) failures.push(reportUnlisted(asked[0]!, errors[0]))
  }
  await Promise.all([...Map.groupBy(fullNodes, ({ cell }) => cell)].map(askCell))
  // A limited member may not list the others.
  return { members, failures: failures.filter(({ error }) => error?.code !== 'E_FORBIDDEN') }
}
