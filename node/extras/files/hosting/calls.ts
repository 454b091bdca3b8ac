import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { DocumentOf, GivenParams, Route } from '../../../base/http/route.ts'
import { callCell } from '../../../mesh/calls/index.ts'
import { fullNodesOf, unreachable, type AskRules, type PeerNode } from '../../../mesh/membership/index.ts'

/** These codes answer the request. After any other, another node of the cell may do better. */
const ANSWERED = /^E_(HOST_|DAG_|CODEC_|CONTENT_|HASH_|CID_|PIN_|FEATURE_FULL|STATE_FULL)/

const ASKING: AskRules = {
  final: ANSWERED,
  maxAsked: 4,
  nodes: nodesOf,
  failure: (cell, failures) =>
    failures.find(({ error }) => codeOf(error) === 'E_MEMBER_OUTDATED')?.error ??
    unreachable(
      `${cell} does not answer: ${failures[0] ? messageOf(failures[0].error) : 'none of its nodes is known'}`,
    ),
}

export const isAnswered = (error: unknown): boolean => ANSWERED.test(codeOf(error))

/** Connected nodes come first, in a fixed order, so that the node that began a fetch gets the next call too. */
export function nodesOf(node: PeerNode, cell: string): PeerId[] {
  const met = node.membership.members().filter((member) => member.cell === cell && member.role === 'full')
  const ids = new Set([...fullNodesOf(node, cell).map(String), ...met.map(({ peerId }) => peerId)])
  ids.delete(node.membership.self.peerId)
  const isAway = (peer: PeerId): number => Number(node.network.libp2p.getConnections(peer).length === 0)
  const peers = [...ids].sort().map((id) => peerIdFromString(id))
  return peers.sort((a, b) => isAway(a) - isAway(b))
}

/** Asks the full nodes of a cell in turn. @throws {CodedError} the cell's refusal, E_MEMBER_OUTDATED or E_PEER_UNREACHABLE */
export function askHost<R extends Route>(
  node: PeerNode,
  cell: string,
  route: R,
  params: GivenParams<R>,
  signal: AbortSignal,
): Promise<DocumentOf<R>> {
  return callCell(node, route, params, { cell, signal, rules: ASKING })
}
