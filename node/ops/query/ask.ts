import { queryAll } from '../../../protocols/query/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { errorDocument } from '../../base/host/errors.ts'
import type { Operations, Parts } from '../../base/host/node-context.ts'
import { peerIdOf } from '../../mesh/network/index.ts'
import type { QueryParams, QueryRow, QueryTarget, QueryTopic } from './routes.ts'

interface Question {
  what: QueryTopic
  target: QueryTarget
  params: QueryParams
  signal: AbortSignal
}

/** Rows of this node, of one peer, or of all; a peer that does not answer is a row with its error. */
export async function* askMesh(
  operations: Operations,
  { network, membership }: Pick<Parts, 'network' | 'membership'>,
  { what, target, signal, params }: Question,
): AsyncGenerator<QueryRow> {
  const self = { peerId: membership.self.peerId, name: membership.self.name }
  const cell = 'all' in target ? target.cell : undefined
  if (!('peer' in target) && (cell === undefined || cell === membership.self.cell)) {
    try {
      for await (const data of operations.answersOf(what, params, { signal })) yield { ...self, data }
    } catch (error) {
      // A failure of this node must not hide the answers of the others.
      if ('local' in target || signal.aborted) throw error
      yield { ...self, error: errorDocument(error) }
    }
  }
  if ('local' in target) return
  const rows = (await network.peers()).filter((peer) => cell === undefined || peer.cell === cell)
  if (cell !== undefined && cell !== membership.self.cell && rows.length === 0)
    throw new CodedError('E_INVALID_INPUT', `this node knows no member of the cell ${cell}`, {
      hint: '`kairos peers` shows the cells',
    })
  const peers = 'peer' in target ? [target.peer] : rows.map((peer) => peer.peerId)
  const names = new Map(rows.map((peer) => [peer.peerId, peer.name]))
  const asked = peers.map((peerId) => ({
    peer: peerIdOf(peerId),
    name: names.get(peerId) ?? membership.member(peerId)?.name ?? '',
  }))
  yield* queryAll(network.libp2p, asked, { what, params }, { signal })
}
