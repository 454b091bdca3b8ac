// Serves public blocks by Bitswap. Helia's implementation is not used, because it also asks for blocks, dials peers, and
// takes a block store. This one can only answer, and only on the connection that asked.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Connection, Libp2p, Stream, StreamMessageEvent } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { encodingLength } from 'uint8-varint'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { readFrames, writeFrame } from '../../../../protocols/shared/frames.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { createPace } from '../../../../protocols/shared/token-bucket.ts'
import type { Published } from '../gateway/index.ts'
import { BITSWAP_PROTOCOL, blockMessage, MAX_MESSAGE_BYTES, presenceMessage, wantsIn, type Want } from './messages.ts'

/** While a connection has this many open wants, its further ones are not read. */
const MAX_WANTS = 1024
/** Helia opens a stream for each message. */
const MAX_STREAMS = 32
/** The messages of all connections that are incomplete or wait for room, including those of streams that were reset. */
const MAX_UNREAD_BYTES = 32 * 1024 * 1024
/** Each stream counts for this much besides its messages. */
const STREAM_BYTES = 8192
/** The time to get a block from another member, and the time that a peer has to take one. */
const READ_MS = 20_000
const SEND_MS = 60_000
/** Helia resets a stream that stays idle for some seconds, and the next message on it could be lost. */
const IDLE_STREAM_MS = 2000

export interface BitswapInit {
  published: Pick<Published, 'index' | 'read'>
  bytesPerSecond: number
  onSent(connection: Connection, bytes: number): void
  onRefused(): void
}

type Context = BitswapInit & { unread: UnreadBytes; takeTurn(bytes: number, signal: AbortSignal): Promise<void> }

export async function serveBitswap(libp2p: Libp2p, init: BitswapInit): Promise<void> {
  const pace = createPace(init.bytesPerSecond)
  const turns = new Semaphore(1)
  // Bytes count only when their turn has come, so peers that ask and leave cannot use up the rate for later ones.
  const takeTurn: Context['takeTurn'] = (bytes, signal) =>
    turns.run(async () => {
      const pauseMs = pace('all', 0, performance.now())
      if (pauseMs > 0) await sleep(pauseMs, signal)
      pace('all', bytes, performance.now())
    }, signal)
  const context = { ...init, takeTurn, unread: new UnreadBytes() }
  const responders = new WeakMap<Connection, Responder>()
  const onStream = (stream: Stream, connection: Connection): Promise<void> => {
    return responders.getOrInsertComputed(connection, () => new Responder(connection, context)).read(stream)
  }
  await libp2p.handle(BITSWAP_PROTOCOL, onStream, { maxInboundStreams: MAX_STREAMS })
}

/** Keeps the unread messages within their limit by ending the connection that has the most. */
class UnreadBytes {
  readonly #byConnection = new Map<Connection, number>()
  #total = 0

  count(connection: Connection, bytes: number): void {
    if (connection.status !== 'open') return this.forget(connection)
    this.#byConnection.set(connection, (this.#byConnection.get(connection) ?? 0) + bytes)
    this.#total += bytes
    if (this.#total <= MAX_UNREAD_BYTES) return
    const [largest] = this.#byConnection.entries().reduce((most, one) => (one[1] > most[1] ? one : most))
    this.forget(largest)
    largest.abort(new Error('too many messages are unread'))
  }

  forget(connection: Connection): void {
    this.#total -= this.#byConnection.get(connection) ?? 0
    this.#byConnection.delete(connection)
  }
}

/** Answers the wants of one connection, one block at a time. A want is forgotten once it is answered. */
class Responder {
  readonly #connection: Connection
  readonly #context: Context
  readonly #wants = new Map<string, Want>()
  readonly #room = new Semaphore(MAX_WANTS)
  readonly #closed = new AbortController()
  #stream: Stream | undefined
  #sentAt = 0
  #wantsRead = 0
  #isAnswering = false

  constructor(connection: Connection, context: Context) {
    this.#connection = connection
    this.#context = context
    connection.addEventListener('close', () => {
      this.#closed.abort()
      context.unread.forget(connection)
    })
  }

  /** Kubo keeps one stream for as long as it is connected, so an idle stream has no time limit. */
  async read(stream: Stream): Promise<void> {
    let unread = 0
    const count = (bytes: number): void => {
      unread += bytes
      this.#context.unread.count(this.#connection, bytes)
    }
    const onMessage = ({ data }: StreamMessageEvent): void => count(data.byteLength)
    stream.addEventListener('message', onMessage)
    count(STREAM_BYTES)
    try {
      for await (const message of readFrames(stream, { maxFrameBytes: MAX_MESSAGE_BYTES })) {
        for (const want of wantsIn(message)) await this.#note(want)
        count(-encodingLength(message.length) - message.length)
        // This loop refers to its last message for as long as the stream is idle, so the memory is freed by hand.
        if (message.length === message.buffer.byteLength && message.length > STREAM_BYTES)
          (message.buffer as ArrayBuffer).transfer(0)
        this.#wake()
      }
      await stream.close()
    } catch (error) {
      stream.abort(error as Error)
    } finally {
      stream.removeEventListener('message', onMessage)
      count(-unread)
    }
  }

  async #note(want: Want | undefined): Promise<void> {
    // A long message must not hold up the rest of the node.
    if (++this.#wantsRead % MAX_WANTS === 0) await nextTurn(undefined, { signal: this.#closed.signal })
    if (want === undefined) return
    if (want.isCancel) return this.#forget(want.cid)
    if (this.#room.used >= MAX_WANTS) this.#wake()
    await this.#room.take(this.#closed.signal)
    const earlier = this.#wants.get(keyOf(want.cid.bytes))
    if (earlier !== undefined) this.#room.give()
    // A probe does not replace a request for the block itself.
    if (earlier?.isProbe !== false) this.#wants.set(keyOf(want.cid.bytes), want)
  }

  #forget(cid: CID): void {
    if (this.#wants.delete(keyOf(cid.bytes))) this.#room.give()
  }

  #wake(): void {
    if (this.#isAnswering) return
    this.#isAnswering = true
    this.#answerAll().catch((error: Error) => this.#connection.abort(error))
  }

  async #answerAll(): Promise<void> {
    while (this.#wants.size > 0) {
      const index = this.#context.published.index()
      const presences: { cid: CID; isHeld: boolean }[] = []
      let next: Want | undefined
      for (const want of this.#wants.values()) {
        const isHeld = index.has(want.cid)
        if (isHeld && !want.isProbe) {
          if (next === undefined || want.priority > next.priority) next = want
          continue
        }
        this.#forget(want.cid)
        if (!isHeld) this.#context.onRefused()
        if (isHeld || want.wantsRefusal) presences.push({ cid: want.cid, isHeld })
      }
      if (presences.length > 0) await this.#send(await this.#open(), presenceMessage(presences))
      if (next !== undefined) await this.#sendBlock(next)
      if (this.#wants.size === 0) await this.#closeStream()
    }
    this.#isAnswering = false
  }

  async #sendBlock({ cid, wantsRefusal }: Want): Promise<void> {
    const { published, takeTurn, onSent } = this.#context
    const bytes = await published.read(cid, this.#within(READ_MS)).catch(() => undefined)
    if (bytes !== undefined) await takeTurn(bytes.length, this.#closed.signal)
    const stream = await this.#open()
    // The peer may have cancelled the want in the meantime, and the pin may have stopped being public.
    if (!this.#wants.has(keyOf(cid.bytes))) return
    this.#forget(cid)
    if (bytes !== undefined && published.index().has(cid)) {
      onSent(this.#connection, bytes.length)
      await this.#send(stream, blockMessage(cid, bytes))
    } else if (wantsRefusal) await this.#send(stream, presenceMessage([{ cid, isHeld: false }]))
  }

  async #open(): Promise<Stream> {
    if (performance.now() - this.#sentAt > IDLE_STREAM_MS) await this.#closeStream()
    if (this.#stream?.writeStatus !== 'writable')
      this.#stream = await this.#connection.newStream(BITSWAP_PROTOCOL, { signal: this.#within(SEND_MS) })
    return this.#stream
  }

  async #send(stream: Stream, message: Uint8Array): Promise<void> {
    await writeFrame(stream, message, this.#within(SEND_MS))
    this.#sentAt = performance.now()
  }

  async #closeStream(): Promise<void> {
    const stream = this.#stream
    this.#stream = undefined
    if (stream?.writeStatus === 'writable') await stream.close({ signal: this.#within(SEND_MS) })
  }

  #within(ms: number): AbortSignal {
    return anySignal([this.#closed.signal, AbortSignal.timeout(ms)])
  }
}
