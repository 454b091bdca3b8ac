// Gossipsub sends a topic to whoever asks for it. A peer can ask in three ways: it subscribes, it grafts, or it wants a
// message by its id. All three are removed here for a peer outside the topic's audience, so nothing is sent or offered to it.
// Tests: test/unit/mesh/network/audience-gate.test.ts, test/simulated/private-gossip.test.ts
import type { GossipSub } from '@libp2p/gossipsub'
import { mayRead, MESH, PRIVATE } from '../../../base/host/audience.ts'
import { topicRule } from '../limit-rules.ts'
import type { NetworkMembers } from '../types.ts'
import type { GossipInternals } from './limit-gates.ts'

type Members = Pick<NetworkMembers, 'meshId' | 'self' | 'member'>

const cellOf = (topic: string): string => topic.slice(topic.lastIndexOf('/') + 1)

/** Returns the name that a topic of any cell has in this node's cell. Other topics keep their names. */
export function inOwnCell(topic: string, { meshId, self }: Members): string {
  return topicRule(topic, meshId)?.readers === 'cell' ? topic.slice(0, -cellOf(topic).length) + self.cell : topic
}

/** @param topics - all that this node can hear */
export function gateAudiences(pubsub: GossipSub, members: Members, topics: readonly { topic: string }[]): void {
  const inner = pubsub as unknown as GossipInternals
  const handle = inner.handleReceivedRpc.bind(inner)
  const heard = new Set(topics.map(({ topic }) => topic))
  // To publish for another cell, this node must know who has subscribed there.
  inner.allowedTopics = { has: (topic) => heard.has(topic) || heard.has(inOwnCell(topic, members)) }
  inner.handleReceivedRpc = (from, { subscriptions, messages, control }) => {
    const mayHear = (topic = ''): boolean => {
      const readers = topicRule(topic, members.meshId)?.readers
      if (readers === undefined) return true
      return mayRead({ cell: cellOf(topic) }, members.member(from), readers === 'mesh' ? MESH : PRIVATE)
    }
    return handle(from, {
      subscriptions: subscriptions.filter(({ topic }) => mayHear(topic)),
      messages: messages.filter(({ topic }) => heard.has(topic)),
      ...(control && {
        control: {
          ...control,
          graft: control.graft.filter(({ topicID }) => mayHear(topicID)),
          iwant: control.iwant.map(({ messageIDs }) => ({
            messageIDs: messageIDs.filter((id) => mayHear(inner.mcache.get(id)?.topic)),
          })),
        },
      }),
    })
  }
}
