import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { ANSWERS, HOST, type AnswerTo, type HostRequest } from '../../../protocols/host/index.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { callPeer } from '../../../protocols/shared/call.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import {
  askCell,
  fullNodesOf,
  openFeatureStream,
  unreachable,
  type AskRules,
  type PeerNode,
} from '../../mesh/membership/index.ts'

const CALL_MS = 60_000
/** These codes answer the request. After any other, another node of the cell may do better. */
const ANSWERED = /^E_(HOST_|DAG_|CODEC_|CONTENT_|HASH_|CID_|PIN_|FEATURE_FULL|STATE_FULL|MEMBER_OUTDATED)/

const ASKING: AskRules = {
  final: ANSWERED,
  maxAsked: 4,
  nodes: nodesOf,
  failure: (cell, [first]) =>
    unreachable(`${cell} does not answer: ${first ? messageOf(first.error) : 'none of its nodes is known'}`),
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

export async function askNode<R extends HostRequest>(
  node: NodeContext,
  peer: PeerId,
  request: R,
  ended: AbortSignal,
): Promise<AnswerTo<R['op']>> {
  const codec = ANSWERS[request.op]
  const name = node.membership.member(peer)?.name ?? peer.toString()
  const missing = (cause: unknown): Error =>
    new CodedError('E_PEER_UNREACHABLE', `${name} offers no hosting`, { cause })
  const open = (signal: AbortSignal) =>
    openFeatureStream(node, peer, { id: HOST.id, topic: 'hosting', missing }, signal)
  const signal = anySignal([ended, AbortSignal.timeout(CALL_MS)])
  return codec.decode(await callPeer(open, HOST, request, { signal, maxBytes: codec.maxBytes })) as AnswerTo<R['op']>
}

/** Asks the full nodes of a cell in turn. @throws {CodedError} the cell's refusal, or E_PEER_UNREACHABLE */
export async function askHost<R extends HostRequest>(
  node: NodeContext,
  cell: string,
  request: R,
  signal: AbortSignal,
): Promise<AnswerTo<R['op']>> {
  return askCell(node, ASKING, { cell, signal }, (peer) => askNode(node, peer, request, signal))
}
