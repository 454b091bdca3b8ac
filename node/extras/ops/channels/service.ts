import { randomUUID } from 'node:crypto'
import { command, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { good, warning, withSubject, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { Directory, notWhatsApp } from './directory.ts'
import type { Envelope } from './formats.ts'
import { Browsers } from './push/browsers.ts'
import { serveLightClients } from './push/light-clients.ts'
import { Queue } from './queue.ts'
import {
  addChannel,
  listChannels,
  notifyChannel,
  removeChannel,
  setUpPush,
  testChannel,
  type ChannelRow,
} from './routes.ts'
import { send, type Failure } from './send.ts'
import { ALL_BROWSERS, type Channels, type LabelledAlert, type Message } from './types.ts'

const HEARTBEAT_MS = 60_000
/** A new heartbeat begins within this time. */
const LOOK_MS = 5000

export function create(node: NodeContext): RunningFeature<Channels> {
  const service = new ChannelService(node)
  const { browsers } = service
  const queued = node.metrics.gauge('kairos_channel_queued_entries', 'Messages that wait for delivery', ['channel'])
  node.metrics.beforeScrape(() => {
    queued.reset()
    for (const row of service.rows()) queued.set({ channel: row.name }, row.queued)
  })
  return {
    provides: service,
    async start() {
      await service.directory.open()
      await browsers.open()
      await service.queue.start()
    },
    stop: () => service.queue.stop(),
    tasks: [
      { name: 'channel heartbeats', everyMs: LOOK_MS, run: (signal) => service.beat(signal) },
      { name: 'drop the browsers of removed members', everyMs: LOOK_MS, run: () => browsers.dropRemoved() },
    ],
    answers: {
      async *push() {
        yield { browsers: browsers.all().size }
      },
    },
    handlers: [...handlersOf(node, service), ...(node.cellState === undefined ? [] : [serveLightClients(browsers)])],
    checks: () => service.rows().map(findingOf),
  }
}

class ChannelService implements Channels {
  readonly directory: Directory
  readonly browsers: Browsers
  readonly queue: Queue
  readonly #node: NodeContext
  readonly #count: (channel: string, outcome: string) => void
  /** The last results of each channel. They count only while its sealed settings stay the same. */
  readonly #last = new Map<string, { box: string; atMs: number; deliveredMs?: number; problem: string | null }>()

  constructor(node: NodeContext) {
    const log = node.log.forComponent('kairos:channels')
    const attempts = node.metrics.counter(
      'kairos_channel_messages_total',
      'Attempts to deliver a message, and messages that were given up',
      ['channel', 'outcome'],
    )
    this.#node = node
    this.#count = (channel, outcome) => attempts.inc({ channel, outcome })
    this.directory = new Directory(node)
    this.browsers = new Browsers(node, (name) => this.directory.all().has(name))
    this.queue = new Queue({
      store: node.store('channels'),
      now: node.clock.now,
      knownSince: () => node.clock.unconfirmedSpans.endedAt,
      deliver: (message, signal) => this.#deliver(message, signal),
      onDropped: ({ channel, title }, reason) => {
        this.#count(channel, 'dropped')
        log.warn('a message was given up', { channel, title, reason })
      },
      onError: (error) => log.error('the queue of messages failed', { error }),
    })
  }

  has(name: string): boolean {
    if (name === ALL_BROWSERS) return this.browsers.all().size > 0
    return this.isBrowser(name) || (this.directory.all().get(name)?.kind ?? 'heartbeat') !== 'heartbeat'
  }

  isBrowser(name: string): boolean {
    return this.browsers.all().has(name)
  }

  alertedBrowsers(): string[] {
    return [...this.browsers.all()].flatMap(([name, { member }]) => (this.browsers.mayReadAlerts(member) ? name : []))
  }

  dropOwnBrowsers(): Promise<void> {
    return this.browsers.drop(({ member }) => member === this.#node.membership.self.peerId)
  }

  async notify(name: string, message: Message): Promise<void> {
    if (name === ALL_BROWSERS) {
      for (const [channel, { member }] of this.browsers.all())
        if (this.browsers.mayReadAlerts(member))
          await this.queue.add(this.#envelope(channel, { ...message, to: member }))
      return
    }
    const { kind, recipients } = await this.#find(name, message.to)
    if (kind === 'heartbeat') throw new CodedError('E_NO_CHANNEL', `${name} is a heartbeat, which accepts no messages`)
    for (const recipient of recipients) await this.queue.add(this.#envelope(name, { ...message, ...recipient }))
  }

  async test(name: string, signal: AbortSignal): Promise<void> {
    const { host, recipients } = await this.#find(name)
    const text = `This is a test of the channel ${name}, sent by ${this.#node.membership.self.name}.`
    for (const recipient of recipients) {
      const failure = await this.#deliver(this.#envelope(name, { title: 'Kairos test', text, ...recipient }), signal)
      if (failure !== undefined)
        throw new CodedError('E_CHANNEL_FAILED', `${name} (${host}) did not get the test: ${failure.problem}`, {
          hint:
            name.startsWith('push.') && !this.directory.all().has(name)
              ? 'turn notifications off and on again in that browser'
              : `check the receiver, or correct the channel with ${kairos(`channel add ${name} --replace`)}`,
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
    const browsers = [...this.browsers.all()].map(([name, one]) => [name, { ...one, kind: 'push' }] as const)
    return [...this.directory.all(), ...browsers].map(([name, { kind, host, box }]) => {
      const last = this.#last.get(name)
      const { deliveredMs, problem = null } = last?.box === box ? last : {}
      const delivered = deliveredMs === undefined ? null : new Date(deliveredMs).toISOString()
      return { name, kind, host, queued: this.queue.lengthOf(name), delivered, problem }
    })
  }

  /** A known channel needs no quorum. The leader is asked only if the channel may just have been added elsewhere. */
  async #learnOf(name: string): Promise<void> {
    if (!this.isBrowser(name)) await this.directory.findUnlessRemoved(name).catch(() => undefined)
  }

  /** @param to - the one recipient that the caller has asked for */
  async #find(name: string, to?: string) {
    await this.#learnOf(name)
    const browser = this.browsers.all().get(name)
    if (browser === undefined) {
      const found = this.directory.get(name)
      return { ...found, recipients: await this.directory.recipients(name, found, to) }
    }
    if (to !== undefined) throw notWhatsApp(name)
    return { kind: 'push', host: browser.host, recipients: [{ to: browser.member }] }
  }

  async remove(name: string): Promise<void> {
    await this.#learnOf(name)
    await (this.isBrowser(name) ? this.browsers.drop((_, one) => one === name) : this.directory.remove(name))
    this.queue.retry(name)
  }

  #envelope(channel: string, message: Message): Envelope {
    const { membership, clock } = this.#node
    return { ...message, id: randomUUID(), channel, node: membership.self.name, createdMs: clock.now() }
  }

  async #deliver(message: Envelope, signal: AbortSignal): Promise<Failure | undefined> {
    const { channel } = message
    const { clock } = this.#node
    const listed = this.isBrowser(channel)
      ? undefined
      : await this.directory.findUnlessRemoved(channel).catch(() => null)
    if (listed === null) return { problem: 'this node has not caught up with its cell' }
    const record = listed ?? this.browsers.all().get(channel)
    if (record === undefined) return { problem: 'its channel was removed', isFinal: true }
    const sending =
      'member' in record
        ? this.browsers.deliver(record, message, signal)
        : this.directory.destination(channel, record).then((to) => send(to, message, clock.system(), signal))
    const failure = await sending.catch((error: unknown): Failure => ({
      problem: `this node cannot open the channel (${codeOf(error)})`,
    }))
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

function handlersOf({ membership }: NodeContext, service: ChannelService): Handler[] {
  const { directory, queue } = service
  return [
    serve(listChannels, () => ({ channels: service.rows() })),
    serve(addChannel, async ({ params: { name, replace = false, ...destination } }) => {
      if (service.isBrowser(name))
        throw new CodedError('E_CHANNEL_EXISTS', `${name} leads to a browser`, { hint: 'choose another name' })
      const secret = await directory.add(name, destination, replace)
      queue.retry(name)
      return { name, kind: destination.kind, secret }
    }),
    serve(removeChannel, async ({ params: { name } }) => {
      await service.remove(name)
      return { name }
    }),
    serve(testChannel, async ({ params: { name }, signal }) => {
      await service.test(name, signal)
      return { name }
    }),
    serve(setUpPush, ({ params, signal }) => service.browsers.answer(params, membership.self.peerId, signal)),
    serve(notifyChannel, async ({ params: { channel, ...message } }) => {
      await service.notify(channel, message)
      return { channel, queued: true as const }
    }),
  ]
}

function findingOf({ name, host, queued, problem }: ChannelRow): Finding {
  const check = `channel ${name}`
  if (problem === null) return good(check, `goes to ${host}`)
  const remedy = suggest`check the receiver at ${host}, then run ${command('channel test', [name])}`
  return withSubject(warning(check, `${problem}; waiting messages: ${queued}`, remedy), { kind: 'channel', name })
}
