import type { PeerId } from '@libp2p/interface'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { createPace, TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { ACCEPT, ignore, reject, type Verdict } from '../../../../protocols/shared/verdict.ts'
import { frameCodec, MAX_MESSAGE_BYTES, shardOf, sizeOf, type WireMessage } from '../../../../protocols/topics/index.ts'
import type { GossipMessage, Network, TopicSpec } from '../../../mesh/network/index.ts'
import type { shardTopics } from './feature.ts'
import type { Message, Publication } from './types.ts'

/** The budgets are in bytes, and protocols/topics/spec.md explains them. A signature costs as much as this many bytes. */
const FRAME_COST = 1024
const SEND_BYTES_PER_SECOND = 262_144
const FROM_ONE_AUTHOR = { ratePerSecond: 327_680, burst: 1_048_576 }
const FROM_ALL_AUTHORS = { ratePerSecond: 2_097_152, burst: 4_194_304 }
/** In frames. An author that keeps its budget of bytes stays below it. */
const FRAMES_OF_ONE_AUTHOR = { ratePerSecond: 320, burst: 1024 }
const MAX_WAITING_BYTES = 2_097_152
/** The heads of a message's array, subject and data in dag-cbor. */
const HEAD_BYTES = 9

/** Only the subjects that begin with this leave the cell. */
const SHARED = 'shared/'

type Shards = ReturnType<typeof shardTopics>

interface Frame {
  topic: string
  bytes: Uint8Array
}

/** Carries messages between this node and the others, within the budgets. */
export class TopicMesh {
  readonly #network: Pick<Network, 'publish' | 'pubsub'>
  readonly #topics: Shards
  readonly #isOfCell: (peer: PeerId) => boolean
  readonly #pace = createPace(SEND_BYTES_PER_SECOND)
  readonly #received = new TokenBuckets(10_000)
  readonly #stopped = new AbortController()
  readonly #sending = new Semaphore(1)
  #waitingBytes = 0

  constructor(network: Pick<Network, 'publish' | 'pubsub'>, topics: Shards, isOfCell: (peer: PeerId) => boolean) {
    this.#isOfCell = isOfCell
    this.#network = network
    this.#topics = topics
  }

  get waitingBytes(): number {
    return this.#waitingBytes
  }

  stop(): void {
    this.#stopped.abort()
  }

  /** Subscribes to the gossip topics on which subjects of this pattern can arrive. */
  join(pattern: string): void {
    for (const topic of /^[*>]/.test(pattern) ? this.#all : [this.#topicOf(pattern)])
      this.#network.pubsub.subscribe(topic)
  }

  specs(deliver: (messages: Message[]) => void): TopicSpec[] {
    return this.#all.map((topic) => ({
      topic,
      budget: FRAMES_OF_ONE_AUTHOR,
      validate: (message) => this.#validate(message, topic),
      deliver({ data: frame, author }) {
        const from = author.toString()
        deliver(frameCodec.decode(frame).map(([subject, data]) => ({ subject, data, from })))
      },
    }))
  }

  /**
   * Queues the messages that another node may want. @returns a promise that resolves when they have been sent
   * @throws {CodedError} E_TOPIC_BUDGET at once, if the queue is full
   */
  send(messages: readonly Publication[]): Promise<void> {
    const frames = this.#framesOf(messages)
    if (frames.length === 0) return Promise.resolve()
    const cost = frames.reduce((sum, { bytes }) => sum + bytes.length + FRAME_COST, 0)
    if (this.#waitingBytes + cost > MAX_WAITING_BYTES)
      throw new CodedError(
        'E_TOPIC_BUDGET',
        'this node may send 256 KiB/s to the mesh, and its queue of 2 MiB is full',
        {
          hint: 'publish more slowly, or with --local if the subscribers are on this node',
        },
      )
    this.#waitingBytes += cost
    return this.#sending.run(() => this.#sendInTime(frames)).finally(() => (this.#waitingBytes -= cost))
  }

  get #all(): string[] {
    return [...this.#topics.mesh, ...this.#topics.cell]
  }

  #topicOf(subject: string): string {
    return this.#topics[subject.startsWith(SHARED) ? 'mesh' : 'cell'][shardOf(subject)]!
  }

  async #sendInTime(frames: readonly Frame[]): Promise<void> {
    const { signal } = this.#stopped
    for (const { topic, bytes } of frames) {
      const waitMs = this.#pace('', bytes.length + FRAME_COST, performance.now())
      if (waitMs > 0) await rest(waitMs, signal)
      if (signal.aborted) throw new CodedError('E_STOPPING', 'the node stopped before it had sent all messages')
      await this.#network.publish(topic, bytes)
    }
  }

  #framesOf(messages: readonly Publication[]): Frame[] {
    const frames: Frame[] = []
    for (const [topic, group] of Map.groupBy(messages, ({ subject }) => this.#topicOf(subject))) {
      if (this.#network.pubsub.getSubscribers(topic).length === 0) continue
      const batches: WireMessage[][] = []
      let room = 0
      for (const { subject, data } of group) {
        const size = subject.length + sizeOf(data) + HEAD_BYTES
        if (size > room) {
          batches.push([])
          room = MAX_MESSAGE_BYTES
        }
        batches.at(-1)!.push([subject, data])
        room -= size
      }
      frames.push(...batches.map((batch) => ({ topic, bytes: frameCodec.encode(batch) })))
    }
    return frames
  }

  #validate({ data, author, carrier }: GossipMessage, topic: string): Verdict {
    if (this.#topics.cell.includes(topic) && !this.#isOfCell(carrier)) return ignore('E_GOSSIP_TOPIC')
    const [cost, now] = [data.length + FRAME_COST, performance.now()]
    const isWithin =
      this.#received.take(author.toString(), FROM_ONE_AUTHOR, now, cost) &&
      this.#received.take('', FROM_ALL_AUTHORS, now, cost)
    if (!isWithin) return ignore('E_GOSSIP_BUDGET')
    try {
      const isInPlace = frameCodec.decode(data).every(([subject]) => this.#topicOf(subject) === topic)
      return isInPlace ? ACCEPT : ignore('E_GOSSIP_TOPIC')
    } catch (error) {
      return reject(codeOf(error))
    }
  }
}
