import { paceCodec, paceTopic, type PaceMessage } from '../../../protocols/pace/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { ACCEPT, ignore, reject } from '../../../protocols/shared/verdict.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { TopicSpec } from '../../base/host/network-hooks.ts'
import type { EarlyContext } from '../../base/host/node-context.ts'

/** An author sends at most one heartbeat a second, and one wake-up for each epoch. */
const BUDGET = { ratePerSecond: 50, burst: 100 }

/** Connects the chain's pace to its gossip topic. */
export function create(node: EarlyContext): RunningFeature {
  const { chain, network, membership, log } = node
  const topic = paceTopic(membership.meshId)
  let isStopped = false
  let isListening = false

  function send(message: PaceMessage): void {
    if (network.libp2p.getPeers().length === 0) return
    network
      .publish(topic, paceCodec.encode(message))
      .catch((error) => log.forComponent('kairos:mesh').debug('message not sent', { topic, code: codeOf(error) }))
  }

  function listen(isWanted: boolean): void {
    if (isStopped || isWanted === isListening) return
    isListening = isWanted
    if (isWanted) network.pubsub.subscribe(topic)
    else network.pubsub.unsubscribe(topic)
  }

  return {
    gossip: [topicOf(topic, chain)],
    async start() {
      chain.pace.connect(send, listen)
    },
    async stop() {
      isStopped = true
    },
  }
}

function topicOf(topic: string, { pace }: EarlyContext['chain']): TopicSpec {
  const keyOf = (author: { publicKey?: { raw: Uint8Array } | undefined }) => author.publicKey?.raw ?? new Uint8Array()
  return {
    topic,
    budget: BUDGET,
    validate({ author, data }) {
      try {
        return pace.isNews(keyOf(author), paceCodec.decode(data)) ? ACCEPT : ignore('E_GOSSIP_REPLAY')
      } catch (error) {
        return reject(codeOf(error))
      }
    },
    deliver: ({ author, data }) => pace.receive(keyOf(author), paceCodec.decode(data)),
  }
}
