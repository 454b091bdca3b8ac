import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isSubject, MAX_MESSAGE_BYTES, sizeOf } from '../../../../protocols/topics/index.ts'
import { mayRead, PRIVATE } from '../../../base/host/audience.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { checkValues, schemasOf } from '../schemas/index.ts'
import { shardTopics } from './feature.ts'
import { createHandlers } from './handlers.ts'
import { TopicMesh } from './mesh.ts'
import { Subscribers } from './subscribers.ts'
import type { Message, Publication, Topics } from './types.ts'

/** This much takes two seconds to send. */
const BACKLOG_BYTES = 524_288

const written = (messages: readonly Publication[]) =>
  messages.map(({ subject, data }) => ({ key: subject, value: data }))

export function create(node: NodeContext): RunningFeature<Topics> {
  const { metrics, membership } = node
  const total = metrics.counter('kairos_topic_messages_total', 'Topic messages, by what became of them', ['event'])
  const cutOff = metrics.counter('kairos_topic_slow_subscribers_total', 'Subscribers that were cut off')
  const gauge = metrics.gauge('kairos_topic_subscriber_entries', 'Subscribers on this node')
  const subscribers = new Subscribers(() => cutOff.inc())
  const { meshId, self } = membership
  const mesh = new TopicMesh(node.network, shardTopics(meshId, self.cell), (peer) =>
    mayRead(self, membership.member(peer), PRIVATE),
  )
  metrics.beforeScrape(() => gauge.set(subscribers.count))

  /** The author may be of another cell or a light node, which do not know this cell's schemas. */
  async function receive(messages: Message[]): Promise<void> {
    const problems = (await schemasOf(node))?.problems('topic', written(messages))
    const valid = messages.filter((_, at) => problems?.[at] === undefined)
    for (const message of valid) subscribers.deliver(message)
    total.inc({ event: 'received' }, valid.length)
    total.inc({ event: 'dropped' }, messages.length - valid.length)
  }

  const topics: Topics = {
    async publish(messages, { isLocal = false } = {}) {
      for (const message of messages) checkMessage(message)
      await checkValues(node, 'topic', written(messages))
      const sent = isLocal ? undefined : mesh.send(messages)
      for (const { subject, data } of messages) subscribers.deliver({ subject, data, from: membership.self.peerId })
      total.inc({ event: 'published' }, messages.length)
      await sent
    },
    subscribe(pattern, signal, isAllowed) {
      const batches = subscribers.add(pattern, signal, isAllowed)
      mesh.join(pattern)
      return batches
    },
  }
  return {
    provides: topics,
    stop: async () => mesh.stop(),
    handlers: createHandlers(topics),
    gossip: mesh.specs((messages) => {
      if (subscribers.count > 0) receive(messages).catch(() => total.inc({ event: 'dropped' }, messages.length))
    }),
    checks: () => [backlogCheck(mesh.waitingBytes)],
  }
}

function checkMessage({ subject, data }: Publication): void {
  if (!isSubject(subject))
    throw new CodedError('E_TOPIC_SUBJECT', `${JSON.stringify(subject.slice(0, 300))} is not a valid subject`, {
      hint: 'write up to 256 characters of printable ASCII as words that are separated by dots, without spaces, * and >',
    })
  if (sizeOf(data) > MAX_MESSAGE_BYTES)
    throw new CodedError('E_TOPIC_TOO_LARGE', `the message has ${sizeOf(data)} bytes, and the limit is 64 KiB`, {
      hint: `store large data with ${kairos('add')}, and publish the CID`,
    })
  if (typeof data === 'string' && !data.isWellFormed())
    throw new CodedError('E_INVALID_INPUT', 'the message holds half of a surrogate pair', { hint: 'send it as bytes' })
}

function backlogCheck(waitingBytes: number): Finding {
  if (waitingBytes < BACKLOG_BYTES) return good('topics', 'publishers are within the budget for the mesh')
  const message = `${Math.round(waitingBytes / 1024)} KiB of messages wait, because a node may send 256 KiB/s to the mesh`
  return warning('topics', message, 'publish less, or with --local if the subscribers are on this node')
}
