import { setTimeout as delay } from 'node:timers/promises'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { Envelope } from './formats.ts'
import type { Failure } from './send.ts'

export const MAX_QUEUED = 1000
const KEEP_MS = 86_400_000
const FIRST_PAUSE_MS = 1000
const MAX_PAUSE_MS = 300_000
const PREFIX = 'queue/'

interface Entry {
  key: string
  message: Envelope
  stored?: Promise<void>
}

interface Line {
  entries: Entry[]
  running?: Promise<void> | undefined
  pause?: AbortController
}

export interface QueueInit {
  store: Sublevel
  now(): number
  /** When the last unconfirmed span ended. A message that has waited through it gets a whole day from then. */
  knownSince?: () => number
  /** It must not throw. */
  deliver(message: Envelope, signal: AbortSignal): Promise<Failure | undefined>
  onDropped(message: Envelope, reason: string): void
  onError(error: unknown): void
}

/** Keeps messages on disk until they are delivered. Each channel gets its messages in order, and waits for no other. */
export class Queue {
  readonly #init: QueueInit
  readonly #lines = new Map<string, Line>()
  readonly #stopped = new AbortController()
  #sequence = 0

  constructor(init: QueueInit) {
    this.#init = init
  }

  async start(): Promise<void> {
    for await (const [bytes, value] of this.#init.store.entries({ gt: PREFIX, lt: `${PREFIX}~` })) {
      const key = Buffer.from(bytes).toString()
      const message = JSON.parse(Buffer.from(value).toString()) as Envelope
      this.#sequence = Number(key.slice(PREFIX.length))
      this.#lineOf(message.channel).entries.push({ key, message })
    }
    for (const line of this.#lines.values()) this.#run(line)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await Promise.all([...this.#lines.values()].map(async ({ running }) => running))
  }

  lengthOf(channel: string): number {
    return this.#lines.get(channel)?.entries.length ?? 0
  }

  /** Ends the pause before the next attempt, for example because the channel was changed or removed. */
  retry(channel: string): void {
    this.#lines.get(channel)?.pause?.abort()
  }

  async add(message: Envelope): Promise<void> {
    const line = this.#lineOf(message.channel)
    const displaced = this.#makeRoom(line, message)
    const key = PREFIX + String(++this.#sequence).padStart(16, '0')
    const stored = this.#init.store.batch([
      { type: 'put', key, value: Buffer.from(JSON.stringify(message)) },
      ...(displaced === undefined ? [] : [{ type: 'del' as const, key: displaced.key }]),
    ])
    line.entries.push({ key, message, stored })
    this.#run(line)
    await stored
  }

  /** A receiver that is down must not take the room of the others, so the longest line loses its oldest message. */
  #makeRoom(line: Line, { alerts, channel }: Envelope): Entry | undefined {
    const lines = [...this.#lines.values()]
    if (lines.reduce((sum, { entries }) => sum + entries.length, 0) < MAX_QUEUED) return undefined
    const longest = lines.reduce((a, b) => (b.entries.length > a.entries.length ? b : a), line)
    if (longest === line && alerts === undefined)
      throw new CodedError('E_CHANNEL_LIMIT', `${MAX_QUEUED} messages are waiting, most of them for ${channel}`, {
        hint: `${kairos('channel ls')} shows why they are not delivered`,
      })
    const [displaced] = longest.entries.splice(
      Math.max(
        0,
        longest.entries.findIndex(({ message }) => message.alerts === undefined),
      ),
      1,
    )
    this.#init.onDropped(displaced!.message, 'the queue is full')
    return displaced
  }

  #lineOf(channel: string): Line {
    return this.#lines.getOrInsert(channel, { entries: [] })
  }

  #run(line: Line): void {
    if (line.entries.length === 0 || this.#stopped.signal.aborted) return
    line.running ??= this.#deliverFirst(line)
      .catch(this.#init.onError)
      .then(() => {
        line.running = undefined
        this.#run(line)
      })
  }

  async #deliverFirst(line: Line): Promise<void> {
    const entry = line.entries[0]!
    try {
      await entry.stored
      const reason = await this.#insist(line, entry)
      if (this.#stopped.signal.aborted && reason !== undefined) return
      if (reason !== undefined && line.entries.includes(entry)) this.#init.onDropped(entry.message, reason)
      await this.#init.store.del(entry.key)
    } finally {
      if (line.entries[0] === entry) line.entries.shift()
    }
  }

  /** @returns undefined once the message is delivered, or the reason for giving up */
  async #insist(line: Line, entry: Entry): Promise<string | undefined> {
    const { now, knownSince, deliver } = this.#init
    const { signal } = this.#stopped
    const leftMs = (): number => Math.max(entry.message.createdMs, knownSince?.() ?? 0) + KEEP_MS - now()
    for (let attempt = 0; leftMs() > 0 && line.entries[0] === entry && !signal.aborted; attempt++) {
      const pause = (line.pause = new AbortController())
      const failure = await deliver(entry.message, signal)
      if (failure === undefined || failure.isFinal === true) return failure?.problem
      const pauseMs = Math.max(failure.retryAfterMs ?? 0, backoffMs(attempt, FIRST_PAUSE_MS, MAX_PAUSE_MS))
      const options = { signal: anySignal([signal, pause.signal]), ref: false }
      await delay(Math.max(0, Math.min(pauseMs, leftMs())), undefined, options).catch(() => undefined)
    }
    return 'it could not be delivered for a day'
  }
}
