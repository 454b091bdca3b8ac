import { queryAll } from '../../../protocols/query/index.ts'
import { errorDocument } from '../../base/host/errors.ts'
import type { Operations, Parts } from '../../base/host/node-context.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import { MAX_LISTED_PEERS, peerIdOf, requireKnownCell, type Introduction } from '../../mesh/network/index.ts'
import type { QueryParams, QueryRow, QueryTarget, QueryTopic } from './routes.ts'
import { membersThrough, visit, walk } from './walk.ts'

interface Question {
  what: QueryTopic
  target: QueryTarget
  params: QueryParams
  signal: AbortSignal
}

type Node = Pick<Parts, 'network' | 'membership' | 'pool'>

/** Rows of this node, of one peer, or of all; a peer that does not answer is a row with its error. */
export async function* askMesh(operations: Operations, node: Node, question: Question): AsyncGenerator<QueryRow> {
  const { network, membership } = node
  const { what, target, signal, params } = question
  const own = () => ownRows(operations, node, question)
  if ('local' in target) return yield* own()
  const { cell, page } = 'all' in target ? target : {}
  const hasSelf = 'all' in target && (cell === undefined || cell === membership.self.cell)
  const inLargeMesh = declaredTable('queries')[what]?.inLargeMesh
  const reach = network.isLarge ? inLargeMesh : undefined
  const known = await network.peers(cell === undefined ? {} : { cell })
  requireKnownCell(known, membership.self.cell, cell)
  const rows = known.filter(({ connected }) => connected || reach !== 'connected')
  // One large cell does not make the mesh large for the others, but only its full nodes know its sites.
  const hasUnknownSites = network.isLarge || node.pool.summaries.fresh().some(({ names }) => names.length === 0)
  const isWhole = hasUnknownSites && inLargeMesh === undefined
  if ('all' in target && (isWhole || page !== undefined || (!network.isLarge && rows.length > MAX_LISTED_PEERS))) {
    const self = { ...membership.self, addresses: [] }
    const others = rows.map((row) => ({ ...row, role: row.role ?? '', cell: row.cell ?? '' }))
    const ask = async function* (members: readonly Introduction[]): AsyncGenerator<QueryRow> {
      const peers = members.filter(({ peerId }) => peerId !== self.peerId)
      if (peers.length < members.length) yield* own()
      const request = { what, params }
      const asked = peers.map(({ peerId, name }) => ({ peer: peerIdOf(peerId), name }))
      yield* hasUnknownSites
        ? visit(network.libp2p, peers, request, signal)
        : queryAll(network.libp2p, asked, request, { signal })
      signal.throwIfAborted()
    }
    const membersOf = isWhole ? membersThrough(network.libp2p, signal) : undefined
    return yield* walk({ self, known: hasSelf ? [self, ...others] : others, membersOf, ask }, page ?? {})
  }
  if (hasSelf) yield* own()
  const peers = 'peer' in target ? [target.peer] : rows.map((peer) => peer.peerId)
  const names = new Map(known.map((peer) => [peer.peerId, peer.name]))
  const asked = peers.map((peerId) => ({
    peer: peerIdOf(peerId),
    name: names.get(peerId) ?? membership.member(peerId)?.name ?? '',
  }))
  yield* queryAll(network.libp2p, asked, { what, params }, { signal })
}

async function* ownRows(
  operations: Operations,
  { membership }: Node,
  { what, target, signal, params }: Question,
): AsyncGenerator<QueryRow> {
  const self = { peerId: membership.self.peerId, name: membership.self.name }
  try {
    for await (const data of operations.answersOf(what, params, { signal })) yield { ...self, data }
  } catch (error) {
    // A failure of this node must not hide the answers of the others.
    if ('local' in target || signal.aborted) throw error
    yield { ...self, error: errorDocument(error) }
  }
}
