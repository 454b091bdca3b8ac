import type { PeerId, Stream } from '@libp2p/interface'
import { KV_PROTOCOL } from '../../../protocols/kv/index.ts'
import { fullNodesOf as allFullNodesOf, openFeatureStream, type PeerNode } from '../../mesh/membership/index.ts'

const MAX_ASKED = 4
const OPEN_TIMEOUT_MS = 5_000

/** A few full nodes of a cell, those that are connected first. */
export function fullNodesOf(node: PeerNode, cell: string): PeerId[] {
  return allFullNodesOf(node, cell).slice(0, MAX_ASKED)
}

export function openKeyStream(node: PeerNode, peer: PeerId, signal: AbortSignal): Promise<Stream> {
  return openFeatureStream(node, peer, { id: KV_PROTOCOL, topic: 'kv', openTimeoutMs: OPEN_TIMEOUT_MS }, signal)
}
