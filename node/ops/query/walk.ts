import type { Libp2p } from '@libp2p/interface'
import { interleave } from '../../../protocols/query/index.ts'
import { errorDocument } from '../../base/host/errors.ts'
import { askForMembers, noteAddresses, peerIdOf, type Introduction } from '../../mesh/network/index.ts'
import { MAX_NODES } from './endpoint.ts'
import type { QueryPage, QueryRow } from './routes.ts'

/** The connections to light nodes are closed after this many members, so that a walk cannot use up all connections. */
const BATCH = 256
/** Cells are asked side by side, so that a silent member of one does not hold back the rows of the others. */
const CELLS_AT_ONCE = 4
/** Twice the signal sites that a cell may have. */
const MAX_OF_CELL = 4096

export interface WalkInit {
  self: Introduction
  /** The members that this node knows, including itself. */
  known: readonly Introduction[]
  /** Returns further members of a cell from one of its full nodes. A small mesh does not need it. */
  membersOf?: ((fullNode: Introduction) => Promise<Introduction[]>) | undefined
  /** By default every member is asked. */
  isChosen?(member: Introduction): boolean
  ask(members: readonly Introduction[]): AsyncIterable<QueryRow>
}

/** Asks the members cell by cell. Each row names its cell, and a page that is not the last ends with a row that has `next`. */
export async function* walk(init: WalkInit, { nodes = Infinity, after = '' }: QueryPage): AsyncGenerator<QueryRow> {
  const slash = after.lastIndexOf('/')
  const [afterCell, afterPeer] = [after.slice(0, Math.max(0, slash)), after.slice(slash + 1)]
  const cells = [...Map.groupBy(init.known, ({ cell }) => cell)].sort(([a], [b]) => (a < b ? -1 : 1))
  if (nodes >= MAX_NODES && after === '') {
    const batch = Math.floor(BATCH / Math.min(CELLS_AT_ONCE, cells.length))
    async function* whole([cell, known]: (typeof cells)[number]): AsyncGenerator<QueryRow> {
      const { members, failures } = await rosterOf(init, known)
      yield* failures
      yield* askCell(init, cell, members, batch)
    }
    return yield* interleave(cells.map(whole), CELLS_AT_ONCE)
  }
  let [room, next] = [nodes, after]
  for (const [cell, known] of cells.filter(([name]) => name >= afterCell)) {
    const { members, failures } = room > 0 ? await rosterOf(init, known) : { members: known, failures: [] }
    const left = members.filter(({ peerId }) => cell > afterCell || peerId > afterPeer)
    const asked = left.slice(0, room)
    yield* failures
    yield* askCell(init, cell, asked, BATCH)
    room -= asked.length
    if (asked.length > 0) next = `${cell}/${asked.at(-1)!.peerId}`
    if (asked.length < left.length) return yield { peerId: init.self.peerId, name: init.self.name, next }
  }
}

async function* askCell({ ask }: WalkInit, cell: string, members: readonly Introduction[], batch: number) {
  for (let at = 0; at < members.length; at += batch)
    for await (const row of ask(members.slice(at, at + batch))) yield { ...row, cell }
}

/** A light node of a large mesh is known only to the full nodes of its cell that it is connected to. */
async function rosterOf({ self, membersOf, isChosen = () => true }: WalkInit, known: readonly Introduction[]) {
  const all = new Map(known.map((member) => [member.peerId, member]))
  const failures: QueryRow[] = []
  const askOne = async (fullNode: Introduction): Promise<void> => {
    const { cell } = fullNode
    try {
      for (const member of (await membersOf?.(fullNode)) ?? []) {
        const met = all.get(member.peerId)
        if (member.cell !== cell || (met === undefined && all.size >= MAX_OF_CELL)) continue
        // This node may know a member by its peer id only, or under addresses that are out of date.
        const isNamed = met !== undefined && met.name !== met.peerId
        all.set(
          member.peerId,
          isNamed ? { ...met, addresses: member.addresses } : { ...member, ...(met && { role: met.role }) },
        )
      }
    } catch (cause) {
      failures.push(reportUnlisted(fullNode, cause))
    }
  }
  await Promise.all(known.filter(({ role, peerId }) => role === 'full' && peerId !== self.peerId).map(askOne))
  return { members: [...all.values()].filter(isChosen).sort((a, b) => (a.peerId < b.peerId ? -1 : 1)), failures }
}

export function reportUnlisted({ peerId, name, cell }: Introduction, cause: unknown): QueryRow {
  const error = errorDocument(cause)
  const message = `its light nodes may be missing, because it did not list them: ${error.message}`
  return { peerId, name, cell, error: { ...error, message } }
}

export function membersThrough(
  libp2p: Libp2p,
  signal: AbortSignal,
  ofRoster = false,
): NonNullable<WalkInit['membersOf']> {
  return ({ peerId, cell }) =>
    askForMembers(
      libp2p,
      peerIdOf(peerId),
      { what: 'peers', params: { cell, ...(ofRoster && { roster: 1 }) } },
      { most: MAX_OF_CELL, signal },
    )
}

/** Asks members, and then closes the connections to light nodes that were opened for this. */
export async function* visit(
  libp2p: Libp2p,
  members: readonly Introduction[],
  ask: WalkInit['ask'],
): AsyncGenerator<QueryRow> {
  const asked = members.map((member) => ({ ...member, peer: peerIdOf(member.peerId) }))
  const away = asked.filter(({ peer }) => libp2p.getConnections(peer).length === 0)
  await Promise.allSettled(away.map((member) => noteAddresses(libp2p, member)))
  try {
    yield* ask(members)
  } finally {
    await Promise.allSettled(away.filter(({ role }) => role === 'light').map(({ peer }) => libp2p.hangUp(peer)))
  }
}
