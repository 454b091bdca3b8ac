import { TopicValidatorResult, type GossipSub } from '@libp2p/gossipsub'
import type { TopicSpec } from '../types.ts'

/** An author sends to at most this many subscribers itself. Gossipsub allows a node as many peers in a topic's mesh. */
const MAX_DIRECT_PEERS = 12
/** The pause is random, so that two neighbours seldom send each other the same message at once. */
const MIN_HOLD_MS = 50
const MAX_HOLD_MS = 250
const MAX_HELD = 256

/** Public methods of gossipsub's class that its exported type leaves out. */
interface Forwarding {
  publish(topic: string, data?: Uint8Array, options?: { floodPublish: boolean }): ReturnType<GossipSub['publish']>
  reportMessageValidationResult(msgId: string, carrier: string, result: TopicValidatorResult): void
}

/**
 * Saves most copies of the messages of a patient topic that has few subscribers. The author sends to all of them, so
 * forwarding only bridges broken links and can wait. The messages of one pause then share a packet, and gossipsub skips
 * each peer that has sent a copy in the meantime. All other messages are forwarded at once.
 *
 * @param pubsub - it must have the option `asyncValidation`
 */
export function forwardSparingly(pubsub: GossipSub, topics: readonly TopicSpec[]): GossipSub {
  const specs = new Map(topics.map((spec) => [spec.topic, spec]))
  const isDirect = (topic: string): boolean =>
    specs.get(topic)?.isPatient === true && pubsub.getSubscribers(topic).length <= MAX_DIRECT_PEERS
  const held: (() => void)[] = []
  const release = (): void => held.splice(0).forEach((forward) => forward())
  const inner: Forwarding = pubsub as GossipSub & Forwarding
  const publish = inner.publish.bind(inner)
  pubsub.publish = (topic, data) => publish(topic, data, { floodPublish: isDirect(topic) })
  pubsub.addEventListener('gossipsub:message', ({ detail: { msgId, msg, propagationSource: carrier } }) => {
    const forward = (): void =>
      inner.reportMessageValidationResult(msgId, carrier.toString(), TopicValidatorResult.Accept)
    // Only the first hop waits, so that the pauses never add up.
    const isFirstHop = msg.type === 'signed' && msg.from.equals(carrier)
    if (!isFirstHop || held.length >= MAX_HELD || !isDirect(msg.topic)) return forward()
    if (held.push(forward) === 1) setTimeout(release, MIN_HOLD_MS + Math.random() * (MAX_HOLD_MS - MIN_HOLD_MS))
  })
  return pubsub
}
