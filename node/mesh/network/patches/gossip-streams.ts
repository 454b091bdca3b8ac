// Gossipsub ends its stream to a peer that falls too far behind, and opens a new one only on a new connection. The peer
// then drops its own stream too, so after one burst the two nodes would never hear each other again.
// Tests: test/integration/mesh/network/gossip.test.ts
import type { GossipSub } from '@libp2p/gossipsub'
import type { Connection, PeerId, Stream } from '@libp2p/interface'

/** The pause limits the work that a peer causes by resetting every stream. */
const REOPEN_MS = 1000

/** The internals of gossipsub's streams, which its types do not expose. */
interface Streaming {
  streamsOutbound: Map<string, { rawStream: Stream }>
  /** It never throws. */
  createOutboundStream(peerId: PeerId, connection: Connection): Promise<void>
  /** It does nothing if the connection has ended, or if the peer has a stream. */
  onPeerConnected(peerId: PeerId, connection: Connection): void
}

/** Replaces each stream that ends or cannot be opened, for as long as its connection stays open. */
export function reopenStreams(pubsub: GossipSub): GossipSub {
  const inner = pubsub as unknown as Streaming
  const open = inner.createOutboundStream.bind(inner)
  const waiting = new WeakSet<Connection>()
  const reopen = (connection: Connection): void => {
    if (waiting.has(connection)) return
    waiting.add(connection)
    setTimeout(() => {
      waiting.delete(connection)
      inner.onPeerConnected(connection.remotePeer, connection)
    }, REOPEN_MS).unref()
  }
  inner.createOutboundStream = async (peerId, connection) => {
    if (inner.streamsOutbound.has(peerId.toString())) return
    await open(peerId, connection)
    const stream = inner.streamsOutbound.get(peerId.toString())?.rawStream
    if (stream === undefined) reopen(connection)
    else stream.addEventListener('close', () => reopen(connection), { once: true })
  }
  return pubsub
}
