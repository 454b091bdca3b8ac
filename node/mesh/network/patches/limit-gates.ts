// Gossipsub and kad-dht cannot restrict what one peer may ask or hear. Every node, whatever its role and cell, applies
// limit-rules.ts here to the limited members that are connected to it, and keeps each topic within its audience.
// Tests: test/integration/mesh/network/patches.test.ts, test/integration/mesh/limited-members.test.ts, test/unit/mesh/network/audience-gate.test.ts
import type { GossipSub } from '@libp2p/gossipsub'
import type { PeerId } from '@libp2p/interface'
import type { KadDHT } from '@libp2p/kad-dht'
import { peerIdFromMultihash } from '@libp2p/peer-id'
import { decode as decodeDigest } from 'multiformats/hashes/digest'
import { mayRead, MESH, PRIVATE } from '../../../base/host/audience.ts'
import { holds, NOBODY, requireRight, type Limit } from '../../../base/host/member-limit.ts'
import { DHT_RULES, namesIn, topicRule } from '../limit-rules.ts'
import type { NetworkMembers } from '../types.ts'

type Members = Pick<NetworkMembers, 'meshId' | 'member' | 'limitOf'>
type Viewers = Pick<NetworkMembers, 'meshId' | 'self' | 'member'>

/** The internals of kad-dht, which its types do not expose. */
interface DhtInternals {
  rpc: { handleMessage(peer: PeerId, message: { type: string }): Promise<unknown> }
}

export function gateDht(dht: KadDHT, members: Members): void {
  const { rpc } = dht as unknown as DhtInternals
  const handle = rpc.handleMessage.bind(rpc)
  rpc.handleMessage = async (peer, message) => {
    requireRight(members.limitOf(peer), DHT_RULES[message.type] ?? NOBODY)
    return handle(peer, message)
  }
}

interface WireMessage {
  topic: string
  from?: Uint8Array
  data?: Uint8Array
}

interface Rpc {
  subscriptions: { topic?: string; subscribe?: boolean }[]
  messages: WireMessage[]
  control?: { ihave: unknown[]; iwant: { messageIDs: Uint8Array[] }[]; graft: { topicID?: string }[] }
}

/** The internals of gossipsub, which its types do not expose. */
interface GossipInternals {
  allowedTopics: Pick<Set<string>, 'has'>
  mcache: { get(id: Uint8Array): WireMessage | undefined }
  handleReceivedRpc(from: PeerId, rpc: Rpc): Promise<void>
}

/**
 * Removes from the frames of a limited neighbour whatever it has no right to. A message is therefore stopped at its
 * first hop, and never reaches a node that does not know its author.
 */
export function gateGossip(pubsub: GossipSub, members: Members): void {
  const inner = pubsub as unknown as GossipInternals
  const handle = inner.handleReceivedRpc.bind(inner)
  inner.handleReceivedRpc = (from, rpc) => {
    const limit = members.limitOf(from)
    if (limit === undefined) return handle(from, rpc)
    const may = (verb: 'hear' | 'publish', topic = ''): boolean =>
      holds(limit, topicRule(topic, members.meshId)?.[verb] ?? NOBODY)
    // A member that may only publish gets no messages, but its subscription still wakes a dormant topic.
    const waking = rpc.subscriptions.filter(({ topic }) => !may('hear', topic) && may('publish', topic))
    if (waking.length > 0)
      pubsub.safeDispatchEvent('subscription-change', { detail: { peerId: from, subscriptions: waking } })
    const control = rpc.control && {
      ...rpc.control,
      // gossipsub would penalise the neighbour for each offered message that is then removed here.
      ihave: [],
      iwant: rpc.control.iwant.map(({ messageIDs }) => ({
        messageIDs: messageIDs.filter((id) => may('hear', inner.mcache.get(id)?.topic)),
      })),
      graft: rpc.control.graft.filter(({ topicID }) => may('hear', topicID)),
    }
    return handle(from, {
      subscriptions: rpc.subscriptions.filter(({ topic }) => may('hear', topic)),
      messages: rpc.messages.filter((message) => isAllowed(message, limit, members)),
      ...(control && { control }),
    })
  }
}

/** A limited member may pass on the messages of known members only, because anybody can sign with a new key. */
function isAllowed({ topic, from, data }: WireMessage, carrier: Limit, members: Members): boolean {
  const rule = topicRule(topic, members.meshId)
  if (rule === undefined || from === undefined || data === undefined) return false
  if (!holds(carrier, rule.publish) && !holds(carrier, rule.hear)) return false
  try {
    const author = members.member(peerIdFromMultihash(decodeDigest(from)))
    if (author?.allow === undefined) return author !== undefined
    const { allow } = author
    return holds(allow, rule.publish) && namesIn(rule, data).every((name) => holds(allow, rule.publish, name))
  } catch {
    return false
  }
}

const cellOf = (topic: string): string => topic.slice(topic.lastIndexOf('/') + 1)

/** Returns the name that a topic of any cell has in this node's cell. Other topics keep their names. */
export function inOwnCell(topic: string, { meshId, self }: Viewers): string {
  return topicRule(topic, meshId)?.readers === 'cell' ? topic.slice(0, -cellOf(topic).length) + self.cell : topic
}

/** @param topics - all that this node can hear */
/**
 * A peer can ask for a topic in three ways: it subscribes, it grafts, or it wants a message by its id. All three are removed
 * for a peer outside the topic's audience, so nothing is sent or offered to it.
 */
export function gateAudiences(pubsub: GossipSub, members: Viewers, topics: readonly { topic: string }[]): void {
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
