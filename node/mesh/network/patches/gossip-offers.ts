// Gossipsub forwards a message to twelve subscribers, and offers it to a random quarter of the others. That is too few
// for sites, which have no other source than their two full nodes. `gossipFactor: 1` would also multiply the offers to
// all other peers.
// Tests: test/integration/mesh/network/patches.test.ts, test/unit/mesh/network/few-peers.test.ts
import type { GossipSub } from '@libp2p/gossipsub'

/** The internals of gossipsub's offers, which its types do not expose. */
interface Offering {
  doEmitGossip(topic: string, peers: Set<string>, messageIds: Uint8Array[]): void
}

/** Each site gets every offer, and the random choice is made among the other peers alone. */
export function offerToSites(pubsub: GossipSub, isSite: (peerId: string) => boolean): void {
  const inner = pubsub as unknown as Offering
  const offer = inner.doEmitGossip.bind(inner)
  inner.doEmitGossip = (topic, peers, messageIds) => {
    if (messageIds.length === 0) return
    const others = new Set<string>()
    for (const peerId of peers) {
      if (isSite(peerId)) offer(topic, new Set([peerId]), messageIds)
      else others.add(peerId)
    }
    offer(topic, others, messageIds)
  }
}
