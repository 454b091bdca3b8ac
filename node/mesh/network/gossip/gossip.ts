import type { GossipSub, GossipSubComponents, Message, TopicValidatorFn } from '@libp2p/gossipsub'
import { gossipsub, StrictSign, TopicValidatorResult } from '@libp2p/gossipsub'
import type { PeerId } from '@libp2p/interface'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { ACCEPT, ignore, type Verdict } from '../../../../protocols/shared/verdict.ts'
import { AuthorBudget } from './author-budget.ts'
import { AddressRangeSet, type AddressRanges } from '../addresses/address-range.ts'
import { forwardSparingly } from './forwarding.ts'
import { numbered } from '../patches/gossip-numbering.ts'
import { reopenStreams } from '../patches/gossip-streams.ts'
import { LOW_POWER_SLOWDOWN } from '../limits.ts'
import type { ReplayWindow } from './replay-window.ts'
import type { GossipMessage, TopicSpec } from '../types.ts'

/** How long gossipsub remembers a message. */
const SEEN_TTL_MS = 120_000
/** Sequence numbers count up from the author's time, in nanoseconds. */
const NS_PER_MS = 1_000_000n
const MAX_AHEAD_MS = 60_000
/** A peer below this is cut off and banned by the watchdog. */
export const GRAYLIST_THRESHOLD = -80
/** Squared by gossipsub: three invalid messages are −90. */
export const INVALID_MESSAGE_WEIGHT = -10

const TOPIC_SCORE = {
  topicWeight: 1,
  // gossipsub measures this time by the date, so a clock that went back would give every peer a score that bans it.
  timeInMeshWeight: 0,
  timeInMeshQuantum: 1000,
  timeInMeshCap: 3600,
  // With `asyncValidation`, gossipsub counts each first delivery twice.
  firstMessageDeliveriesWeight: 0.5,
  firstMessageDeliveriesDecay: 0.9,
  firstMessageDeliveriesCap: 100,
  // The penalty for few deliveries in the mesh is off: its default sinks honest peers on quiet topics.
  meshMessageDeliveriesWeight: 0,
  meshMessageDeliveriesDecay: 0.9,
  meshMessageDeliveriesThreshold: 1,
  meshMessageDeliveriesCap: 10,
  meshMessageDeliveriesActivation: 5000,
  meshMessageDeliveriesWindow: 100,
  meshFailurePenaltyWeight: 0,
  meshFailurePenaltyDecay: 0.9,
  invalidMessageDeliveriesWeight: INVALID_MESSAGE_WEIGHT,
  invalidMessageDeliveriesDecay: 0.97,
}

export const RPC_LIMITS = {
  maxSubscriptions: 128,
  maxMessages: 256,
  maxIhaveMessageIDs: 2000,
  maxIwantMessageIDs: 2000,
  maxIdontwantMessageIDs: 512,
  maxControlMessages: 64,
  maxPeerInfos: 16,
}

export interface GossipInit {
  topics: TopicSpec[]
  trusted: AddressRanges
  isLowPower?: boolean | undefined
  nextSequence?: (() => bigint) | undefined
  /** Returns the peer's score in the ledger, which holds its penalties from before this connection. */
  score(peerId: string): number
}

export function gossipService(init: GossipInit): (components: GossipSubComponents) => GossipSub {
  const tickMs = 1000 * (init.isLowPower === true ? LOW_POWER_SLOWDOWN : 1)
  const create = configuredGossip(init, tickMs)
  return (components) => {
    const pubsub = init.nextSequence ? numbered(create, components, init.nextSequence) : create(components)
    return forwardSparingly(reopenStreams(pubsub), init.topics)
  }
}

function configuredGossip(init: GossipInit, tickMs: number): (components: GossipSubComponents) => GossipSub {
  return gossipsub({
    heartbeatInterval: tickMs,
    globalSignaturePolicy: StrictSign,
    fallbackToFloodsub: false,
    allowPublishToZeroTopicPeers: true,
    allowedTopics: init.topics.map(({ topic }) => topic),
    // A light node behind a relay takes part in gossip like any other node.
    runOnLimitedConnection: true,
    maxInboundDataLength: 262_144,
    decodeRpcLimits: RPC_LIMITS,
    maxTopicBytesPerPeer: 131_072,
    // Two: the old stream may still be closing when the new one opens.
    maxInboundStreams: 2,
    maxOutboundStreams: 2,
    maxOutboundBufferSize: 4_194_304,
    // Without it a signature is verified before a duplicate is seen as one.
    fastMsgIdFn: ({ from, seqno }) => `${latin1(from)}${latin1(seqno)}`,
    awaitRpcHandler: true,
    awaitRpcMessageHandler: true,
    // `forwardSparingly` decides when a valid message is forwarded.
    asyncValidation: true,
    // Telling peers not to send a small message costs as much as receiving it again.
    idontwantMinDataSize: 16_384,
    floodPublish: false,
    batchPublish: true,
    doPX: false,
    seenTTL: SEEN_TTL_MS,
    D: 5,
    Dlo: 4,
    Dhi: 12,
    Dscore: 3,
    Dout: 2,
    Dlazy: 6,
    gossipFactor: 0.25,
    scoreThresholds: {
      gossipThreshold: -10,
      publishThreshold: -50,
      graylistThreshold: GRAYLIST_THRESHOLD,
      acceptPXThreshold: 10,
      opportunisticGraftThreshold: 5,
    },
    scoreParams: {
      // An unscored topic makes invalid messages free.
      topics: Object.fromEntries(init.topics.map(({ topic }) => [topic, TOPIC_SCORE])),
      topicScoreCap: 10,
      appSpecificScore: init.score,
      appSpecificWeight: 1,
      IPColocationFactorWeight: -5,
      IPColocationFactorThreshold: 10,
      // A mesh on one machine or behind one NAT would graylist itself.
      IPColocationFactorWhitelist: new AddressRangeSet(init.trusted),
      behaviourPenaltyWeight: -10,
      // A peer that restarts forgets its backoffs, and its first grafts then cost up to two points for each topic.
      behaviourPenaltyThreshold: 2 + 2 * init.topics.length,
      behaviourPenaltyDecay: 0.9,
      decayInterval: tickMs,
      decayToZero: 0.01,
      retainScore: 3_600_000,
    },
  })
}

function latin1(bytes: Uint8Array | undefined): string {
  return bytes === undefined ? '' : keyOf(bytes)
}

export interface ValidatorInit {
  self: PeerId
  replay: Pick<ReplayWindow, 'accept'>
  now(): number
  onVerdict?: ((topic: string, verdict: Verdict) => void) | undefined
  /** Called for each message that an author delivers itself while it is far over its budget. */
  onFlood?: (author: string) => void
}

/** Checks the budget, then for a replay, and then runs the topic's validator. gossipsub scores the verdict. */
export function topicValidator(spec: TopicSpec, init: ValidatorInit): TopicValidatorFn {
  const budget = new AuthorBudget(spec.budget)
  return (carrier, message) => {
    if (message.type !== 'signed') return TopicValidatorResult.Reject
    const verdict = judge(message, carrier)
    init.onVerdict?.(spec.topic, verdict)
    if (verdict.kind === 'accept') spec.deliver(gossipMessage(message, carrier))
    // gossipsub penalises every peer that forwards a rejected message, including honest ones that saw it within budget.
    if (verdict.kind === 'reject' && verdict.code === 'E_GOSSIP_FLOOD') return TopicValidatorResult.Ignore
    return RESULTS[verdict.kind]
  }

  function judge(message: Message & { type: 'signed' }, carrier: PeerId): Verdict {
    const author = message.from.toString()
    // An honest peer returns our messages once gossipsub has forgotten them: after a restart, a sleep or a jump of the clock.
    if (message.from.equals(init.self)) return ignore('E_GOSSIP_SELF')
    // A number from a clock that was far ahead would shut its author out until everybody's clock is there.
    const horizon = BigInt(init.now() + MAX_AHEAD_MS) * NS_PER_MS
    if (message.sequenceNumber > horizon) return ignore('E_GOSSIP_FUTURE')
    const within = budget.spend(author, carrier.toString(), init.now())
    if (within.kind === 'reject') init.onFlood?.(author)
    if (within.kind !== 'accept') return within
    const verdict = spec.validate(gossipMessage(message, carrier))
    if (verdict.kind !== 'accept') return verdict
    return init.replay.accept(author, message.sequenceNumber, horizon) ? ACCEPT : ignore('E_GOSSIP_REPLAY')
  }
}

const RESULTS = {
  accept: TopicValidatorResult.Accept,
  ignore: TopicValidatorResult.Ignore,
  reject: TopicValidatorResult.Reject,
}

function gossipMessage(message: Message & { type: 'signed' }, carrier: PeerId): GossipMessage {
  return { topic: message.topic, data: message.data, author: message.from, carrier }
}
