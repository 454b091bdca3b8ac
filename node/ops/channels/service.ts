import { randomUUID } from 'node:crypto'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import { good, warning, type Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve, type Handler } from '../../base/http/serve.ts'
import { Directory } from './directory.ts'
import type { Envelope } from './formats.ts'
import { Queue } from './queue.ts'
import { addChannel, listChannels, notifyChannel, removeChannel, testChannel, type ChannelRow } from './routes.ts'
import { send, type Failure } from './send.ts'
import type { Channels, LabelledAlert, Message } from './types.ts'

const HEARTBEAT_MS = 60_000
/** A new heartbeat begins within this time. */
const LOOK_MS = 5000

export function create(node: NodeContext): RunningFeature<Channels> {
  const service = new ChannelService(node)
  const queued = node.metrics.gauge('kairos_channel_queued_entries', 'Messages that wait for delivery', ['channel'])
  node.metrics.beforeScrape(() => {
    queued.reset()
    for (const row of service.rows()) queued.set({ channel: row.name }, row.queued)
  })
  return {
    provides: service,
    async start() {
      await service.directory.open()
      await service.queue.start()
    },
    stop: () => service.queue.stop(),
    tasks: [{ name: 'channel heartbeats', everyMs: LOOK_MS, run: (signal) => service.beat(signal) }],
    handlers: handlersOf(service),
    checks: () => service.rows().map(findingOf),
  }
}

class ChannelService implements Channels {
  readonly directory: Directory
  readonly queue: Queue
  readonly #node: NodeContext
  readonly #count: (channel: string, outcome: string) => void
  /** The last results of each channel. They count only while its sealed settings stay the same. */
  readonly #last = new Map<string, { box: string; atMs: number; deliveredMs?: number; problem: string | null }>()

  constructor(node: NodeContext) {
    const log = node.log.forComponent('kairos:channels')
    const help = 'Attempts to deliver a message, and messages that were given up'
    const attempts = node.metrics.counter('kairos_channel_messages_total', help, ['channel', 'outcome'])
    this.#node = node
    this.#count = (channel, outcome) => attempts.inc({ channel, outcome })
    this.directory = new Directory(node)
    this.queue = new Queue({
      store: node.store('channels'),
      now: node.clock.now,
      knownSince: () => node.clock.doubts.endedAt,
      deliver: (message, signal) => this.#deliver(message, signal),
      onDropped: ({ channel, title }, reason) => {
        this.#count(channel, 'dropped')
        log.warn('a message was given up', { channel, title, reason })
      },
      onError: (error) => log.error('the queue of messages failed', { error }),
    })
  }

  has(name: string): boolean {
    return (this.directory.all().get(name)?.kind ?? 'heartbeat') !== 'heartbeat'
  }

  async notify(name: string, message: Message): Promise<void> {
    const found = await this.directory.find(name)
    if (found.kind === 'heartbeat')
      throw new CodedError('E_NO_CHANNEL', `${name} is a heartbeat, which takes no messages`)
    for (const recipient of await this.directory.recipients(name, found, message.to))
      await this.queue.add(this.#envelope(name, { ...message, ...recipient }))
  }

  async test(name: string, signal: AbortSignal): Promise<void> {
    const found = await this.directory.find(name)
    const text = `This is a test of the channel ${name}, sent by ${this.#node.membership.self.name}.`
    for (const recipient of await this.directory.recipients(name, found)) {
      const failure = await this.#deliver(this.#envelope(name, { title: 'Kairos test', text, ...recipient }), signal)
      if (failure !== undefined)
        throw new CodedError('E_CHANNEL_FAILED', `${name} (${found.host}) did not get the test: ${failure.problem}`, {
          hint: `check the receiver, or correct the channel with \`kairos channel add ${name} --replace\``,
        })
    }
    this.queue.retry(name)
  }

  async repeat(name: string, alerts: LabelledAlert[]): Promise<void> {
    // While the receiver is down, repetitions would only fill the queue.
    if (this.directory.all().get(name)?.kind === 'alertmanager' && this.queue.lengthOf(name) === 0)
      await this.queue.add(this.#envelope(name, { text: '', alerts }))
  }

  async beat(signal: AbortSignal): Promise<void> {
    const beats = [...this.directory.all()].map(async ([name, { kind, box }]) => {
      const last = this.#last.get(name)
      // Another node may have corrected the channel.
      if (last !== undefined && last.box !== box) this.queue.retry(name)
      const isDue = last?.box !== box || performance.now() - last.atMs > HEARTBEAT_MS - LOOK_MS / 2
      if (kind === 'heartbeat' && isDue) await this.#deliver(this.#envelope(name, { text: '' }), signal)
    })
    await Promise.all(beats)
  }

  rows(): ChannelRow[] {
    return [...this.directory.all()].map(([name, { kind, host, box }]) => {
      const last = this.#last.get(name)
      const { deliveredMs, problem = null } = last?.box === box ? last : {}
      const delivered = deliveredMs === undefined ? null : new Date(deliveredMs).toISOString()
      return { name, kind, host, queued: this.queue.lengthOf(name), delivered, problem }
    })
  }

  #envelope(channel: string, message: Message): Envelope {
    const { membership, clock } = this.#node
    return { ...message, id: randomUUID(), channel, node: membership.self.name, createdMs: clock.now() }
  }

  async #deliver(message: Envelope, signal: AbortSignal): Promise<Failure | undefined> {
    const { channel } = message
    const { clock } = this.#node
    const record = await this.directory.findUnlessRemoved(channel).catch(() => null)
    if (record === null) return { problem: 'this node has not caught up with its cell' }
    if (record === undefined) return { problem: 'its channel was removed', isFinal: true }
    const failure = await this.directory
      .destination(channel, record)
      .then((to) => send(to, message, clock.system(), signal))
      .catch((error: unknown): Failure => ({ problem: `this node cannot open the channel (${codeOf(error)})` }))
    if (signal.aborted) return failure
    this.#count(channel, failure === undefined ? 'delivered' : 'failed')
    this.#last.set(channel, {
      ...this.#last.get(channel),
      box: record.box,
      atMs: performance.now(),
      problem: failure?.problem ?? null,
      ...(failure === undefined && { deliveredMs: clock.now() }),
    })
    return failure
  }
}

function handlersOf(service: ChannelService): Handler[] {
  const { directory, queue } = service
  return [
    serve(listChannels, () => ({ channels: service.rows() })),
    serve(addChannel, async ({ params: { name, replace = false, ...destination } }) => {
      const secret = await directory.add(name, destination, replace)
      queue.retry(name)
      return { name, kind: destination.kind, secret }
    }),
    serve(removeChannel, async ({ params: { name } }) => {
      await directory.remove(name)
      queue.retry(name)
      return { name }
    }),
    serve(testChannel, async ({ params: { name }, signal }) => {
      await service.test(name, signal)
      return { name }
    }),
    serve(notifyChannel, async ({ params: { channel, ...message } }) => {
      await service.notify(channel, message)
      return { channel, queued: true as const }
    }),
  ]
}

function findingOf({ name, host, queued, problem }: ChannelRow): Finding {
  const check = `channel ${name}`
  if (problem === null) return good(check, `goes to ${host}`)
  const remedy = `check the receiver at ${host}, then run \`kairos channel test ${name}\``
  return warning(check, `${problem}; waiting messages: ${queued}`, remedy)
}
