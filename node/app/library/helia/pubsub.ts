// The topics of applications have a gossipsub of their own (spec.md), so that they can neither read nor crowd out the
// node's gossip, and a mistake in their validators bans nobody.
import { gossipsub, type GossipSub, type GossipSubComponents } from '@libp2p/gossipsub'
import type { RPC } from '@libp2p/gossipsub/message'
import { start, stop, type Connection, type PeerId } from '@libp2p/interface'
import { peerIdFromMultihash } from '@libp2p/peer-id'
import { decode as decodeDigest } from 'multiformats/hashes/digest'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { createPace, TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { mayRead, type Audience } from '../../../base/host/audience.ts'
import { holds } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { invalid } from '../../../base/http/right-list.ts'
import { RPC_LIMITS } from '../../../mesh/network/gossip/gossip.ts'
import { componentsOf } from '../../../mesh/network/index.ts'
import { APPLICATIONS } from '../../../mesh/network/limit-rules.ts'
import { LOW_POWER_SLOWDOWN } from '../../../mesh/network/limits.ts'
import { replacing } from '../../../mesh/network/patches/libp2p.ts'
import { requireOwnName } from './names.ts'
import { unsupported } from './refusal.ts'
import { Rendezvous } from './rendezvous.ts'

const PROTOCOL = '/kairos/pubsub/1.0.0'
const MIB = 1_048_576
const MAX_MESSAGE_BYTES = MIB
/** A small message counts as this many bytes, because its signature costs as much. */
const MIN_COST_BYTES = 2048
/** Publishers pace themselves, so that only a faulty one exceeds what its peers take. */
const SENT_BYTES_PER_S = MIB
const TAKEN_BYTES = { ratePerSecond: 2 * MIB, burst: 32 * MIB }

/** Public methods of gossipsub's class that its exported type leaves out. */
interface Router extends GossipSub {
  publish(topic: string, data?: Uint8Array, options?: object): ReturnType<GossipSub['publish']>
  handleReceivedRpc(from: PeerId, rpc: RPC): Promise<void>
  createOutboundStream(to: PeerId, connection: Connection): Promise<void>
}

export async function startPubsub(
  node: NodeContext,
  audience: Audience,
  stopping: AbortSignal,
): Promise<{ pubsub: GossipSub; stop(): Promise<void> }> {
  const [{ libp2p }, { allow }] = [node.network, node.membership.self]
  const components = componentsOf(libp2p) as unknown as GossipSubComponents
  const router = createRouter(node, components)
  keepToAudience(router, (peer) => mayRead(node.membership.self, node.membership.member(peer), audience))
  const rendezvous = new Rendezvous(node, audience, router, stopping)

  /** libp2p reports no peer that was connected before the start, and gossipsub does not replace a lost stream. */
  async function openStreams(): Promise<void> {
    for (const connection of libp2p.getConnections()) {
      const peer = await libp2p.peerStore.get(connection.remotePeer).catch(() => undefined)
      if (peer?.protocols.includes(PROTOCOL) !== true) continue
      for (const topology of components.registrar.getTopologies(PROTOCOL)) topology.onConnect?.(peer.id, connection)
    }
  }
  router.addEventListener('gossipsub:heartbeat', () => {
    if (!rendezvous.hasTopics) return
    void openStreams()
    void rendezvous.meet()
  })
  if (holds(allow, APPLICATIONS)) await start(router).then(openStreams)

  const [pace, turns] = [createPace(SENT_BYTES_PER_S), new Semaphore(1)]
  const check = (topic: string): void => {
    stopping.throwIfAborted()
    requireOwnName(allow, topic)
  }
  const pubsub = replacing(router, {
    subscribe(topic: string) {
      check(topic)
      if (new Set([...router.getTopics(), topic]).size > RPC_LIMITS.maxSubscriptions)
        throw invalid(`a node subscribes to at most ${RPC_LIMITS.maxSubscriptions} topics`, 'unsubscribe from another')
      router.subscribe(topic)
      rendezvous.hurry(topic)
    },
    unsubscribe: (topic: string) => void (router.getTopics().includes(topic) && router.unsubscribe(topic)),
    async publish(topic: string, data: Uint8Array = new Uint8Array(), options?: object) {
      check(topic)
      if (!(data instanceof Uint8Array) || data.byteLength > MAX_MESSAGE_BYTES)
        throw invalid('a message must be a Uint8Array of at most 1 MiB', 'store larger data, and publish its CID')
      rendezvous.notePublished(topic)
      return turns.run(async () => {
        const waitMs = pace('', Math.max(MIN_COST_BYTES, data.byteLength), performance.now())
        if (waitMs > 0) await sleep(waitMs, stopping)
        stopping.throwIfAborted()
        return router.publish(topic, data, options)
      })
    },
    start: async () => stopping.throwIfAborted(),
    stop: async () => unsupported('stop its pubsub', 'unsubscribe, or call `node.stop()`'),
  })
  return { pubsub, stop: () => stop(router) }
}

function createRouter(node: NodeContext, components: GossipSubComponents): Router {
  const tickMs = 1000 * (node.config.power === 'low' ? LOW_POWER_SLOWDOWN : 1)
  const router = gossipsub({
    heartbeatInterval: tickMs,
    allowPublishToZeroTopicPeers: true,
    tagMeshPeers: false,
    awaitRpcHandler: true,
    awaitRpcMessageHandler: true,
    decodeRpcLimits: RPC_LIMITS,
    maxInboundDataLength: 4 * MIB,
    maxOutboundBufferSize: 8 * MIB,
    maxInboundStreams: 2,
    // Members may share an address, and the offers to limited members are never kept.
    scoreParams: { IPColocationFactorWeight: 0, behaviourPenaltyWeight: 0, decayInterval: tickMs },
  })(components) as Router
  router.protocols = [PROTOCOL]
  enforceLimits(router, node.membership)
  return router
}

/** A peer outside the audience gets no stream, so it does not even learn the names of the topics. */
function keepToAudience(router: Router, isReader: (peer: PeerId) => boolean): void {
  const [open, handle] = [router.createOutboundStream.bind(router), router.handleReceivedRpc.bind(router)]
  router.createOutboundStream = async (peer, connection) => (isReader(peer) ? open(peer, connection) : undefined)
  router.handleReceivedRpc = async (peer, rpc) => (isReader(peer) ? handle(peer, rpc) : undefined)
}

/** Removes from each frame what its sender has no right to, so that such a message ends at its first hop. */
export function enforceLimits(router: Pick<Router, 'handleReceivedRpc'>, members: NodeContext['membership']): void {
  const handle = router.handleReceivedRpc.bind(router)
  const budgets = new TokenBuckets(4096)
  router.handleReceivedRpc = (peer, { subscriptions, messages, control }) => {
    const limit = members.limitOf(peer)
    const may = (topic = ''): boolean => holds(limit, APPLICATIONS, topic)
    const isAllowed = ({ topic, from = new Uint8Array(), data }: RPC.Message): boolean => {
      const id = peerIdFromMultihash(decodeDigest(from))
      const author = members.member(id)
      // Anybody can sign with a new key, so a limited member may pass on only the messages of known members.
      if (author === undefined && (limit !== undefined || members.isRevoked(id.toString(), undefined))) return false
      if (!may(topic) || !holds(author?.allow, APPLICATIONS, topic)) return false
      const cost = Math.max(MIN_COST_BYTES, data?.byteLength ?? 0)
      const budget = `${peer}/${id.equals(peer) ? 'own' : 'forwarded'}`
      return cost <= MAX_MESSAGE_BYTES && budgets.take(budget, TAKEN_BYTES, performance.now(), cost)
    }
    const graft = control?.graft.filter(({ topicID }) => may(topicID)) ?? []
    return handle(peer, {
      subscriptions: subscriptions.filter(({ topic }) => may(topic)),
      messages: messages.filter(isAllowed),
      // A request for a message does not name its topic.
      ...(control && { control: { ...control, graft, ...(limit !== undefined && { iwant: [] }) } }),
    })
  }
}
