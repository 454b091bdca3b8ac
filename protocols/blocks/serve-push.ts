import type { Stream } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { CodedError } from '../shared/errors.ts'
import { Semaphore } from '../shared/semaphore.ts'
import { unlessAborted } from '../shared/unless-aborted.ts'
import { answerCodec, type Block, type Request } from './codec.ts'
import { MAX_PUSHED_BLOCKS, MAX_TAKES, PUSH_IDLE_MS, PUSH_WINDOW_BLOCKS } from './constants.ts'
import { pushWindowOf, writeFrame } from './frame-stream.ts'
import { parseCid, type Served } from './serve-wants.ts'
import { unlessSilent } from './silence.ts'

/** Protects blocks from garbage collection until `release`. */
export interface Lease {
  /** Resolves when the block is safe from garbage collection. */
  add(cid: CID): Promise<void> | void
  release(): void
}

export interface PushSink {
  /** Whether the bytes are those of the CID. */
  matches(cid: CID, bytes: Uint8Array): Promise<boolean>
  /** Resolves when the block is durable, and may free its bytes. @throws {CodedError} E_QUOTA, E_BLOCK_TOO_LARGE, E_DISK_FULL, … */
  put(cid: CID, bytes: Uint8Array, stream: Stream): Promise<void>
}

/** Fetches blocks from another member. @returns those that are durable here */
export type TakeBlocks<Peer> = (from: Peer, cids: readonly CID[], signal: AbortSignal) => Promise<ReadonlySet<CID>>

interface PushService {
  sink: PushSink
  lease: Lease
  /** Without this, no block is taken from another member. */
  take?: TakeBlocks<string>
  /** The bytes that wait for the sink, of all pushes together. */
  room?: Semaphore
  idleMs?: number
}

/**
 * Stores what a member pushes, acknowledges what is durable.
 *
 * @returns the block that was pushed last
 * @throws {CodedError} E_BLOCKS_WRONG, E_BLOCKS_LIMIT, E_BLOCKS_PROTOCOL, E_FRAME_* for the pusher's fault; E_BLOCKS_BUSY,
 * E_BLOCKS_STALLED; or what `put` failed with
 */
export async function servePush(
  served: Served,
  { sink, lease, take, room = new Semaphore(Infinity), idleMs = PUSH_IDLE_MS }: PushService,
): Promise<CID | undefined> {
  const push = new Push(served, sink, lease)
  const next = (): Promise<Request | undefined> =>
    push.unlessFailed(unlessSilent(served.next(), served.stream, idleMs, stalled))
  for (let request = await next(); request !== undefined; request = await next()) {
    if (request.type === 'want')
      throw new CodedError('E_BLOCKS_PROTOCOL', 'the peer requested blocks on a stream for a push')
    if (request.type === 'take') {
      push.take(request, take)
      continue
    }
    const bytes = request.blocks.reduce((sum, block) => sum + block.bytes.byteLength, 0)
    await room.take(served.signal, bytes)
    const stored: Promise<void>[] = []
    try {
      for (const block of request.blocks) stored.push(push.accept(block))
    } finally {
      void Promise.all(stored).then(() => room.give(bytes))
    }
  }
  await push.settled()
  return push.last
}

const stalled = (): CodedError => new CodedError('E_BLOCKS_STALLED', 'nothing more was pushed')

class Push {
  readonly #served: Served
  readonly #sink: PushSink
  readonly #lease: Lease
  readonly #writing = new Set<Promise<void>>()
  last: CID | undefined
  #stored: { cid: Uint8Array; bytes: number }[] = []
  #acknowledging: Promise<void> | undefined
  #bytes = 0
  #blocks = 0
  #takes = 0
  #total = 0
  /** Aborts with the error if storing or acknowledging fails. */
  readonly #failed = new AbortController()

  constructor(served: Served, sink: PushSink, lease: Lease) {
    this.#served = served
    this.#sink = sink
    this.#lease = lease
  }

  /** Waits for the work, but rejects with the error as soon as storing or acknowledging fails. */
  unlessFailed<T>(work: Promise<T>): Promise<T> {
    return unlessAborted(work, this.#failed.signal)
  }

  /** @returns when the sink is done with the block, whatever the outcome */
  accept(block: Block): Promise<void> {
    // The CID is a view of the frame, which the sink may free.
    const cid = parseCid(Uint8Array.from(block.cid))
    this.#count(block)
    this.last = cid
    const writing = this.#store(cid, block)
    this.#writing.add(writing)
    return writing.finally(() => this.#writing.delete(writing))
  }

  take(request: Extract<Request, { type: 'take' }>, take: PushService['take']): void {
    const cids = request.cids.map((cid) => parseCid(Uint8Array.from(cid)))
    this.#countTotal(cids.length)
    if ((this.#takes += cids.length) > MAX_TAKES)
      throw new CodedError('E_BLOCKS_LIMIT', 'the peer named more blocks to take than the window allows')
    this.#take(request.from, cids, take).catch((error: unknown) => this.#failed.abort(error))
  }

  async settled(): Promise<void> {
    const all = async (): Promise<void> => {
      await Promise.all(this.#writing)
      await this.#acknowledging
    }
    await this.unlessFailed(all())
  }

  #count({ bytes }: Block): void {
    this.#bytes += bytes.byteLength
    this.#blocks++
    this.#countTotal(1)
    if (this.#bytes > pushWindowOf(this.#served.stream) || this.#blocks > PUSH_WINDOW_BLOCKS) {
      throw new CodedError('E_BLOCKS_LIMIT', 'the peer pushed more unacknowledged data than the window allows')
    }
  }

  #countTotal(blocks: number): void {
    if ((this.#total += blocks) > MAX_PUSHED_BLOCKS)
      throw new CodedError('E_BLOCKS_BUSY', 'the push has reached its limit, so the rest will be fetched')
  }

  /** The end of the stream ends the fetch, and the push does not wait for it. */
  async #take(from: string, cids: CID[], take: PushService['take']): Promise<void> {
    const { stream, signal } = this.#served
    await Promise.all(cids.map(async (cid) => this.#lease.add(cid)))
    const taken = await take?.(from, cids, signal)
    const { cids: stored = [], absent = [] } = Object.groupBy(cids, (cid) => (taken?.has(cid) ? 'cids' : 'absent'))
    const answer = { cids: stored.map(({ bytes }) => bytes), absent: absent.map(({ bytes }) => bytes) }
    this.#takes -= cids.length
    await writeFrame(stream, answerCodec.encode({ type: 'taken', ...answer }), signal)
  }

  async #store(cid: CID, block: Block): Promise<void> {
    const stored = { cid: cid.bytes, bytes: block.bytes.byteLength }
    try {
      if (!(await this.#sink.matches(cid, block.bytes))) {
        throw new CodedError('E_BLOCKS_WRONG', `the pushed bytes do not match ${cid}`)
      }
      // Lease the block before storing it, so that garbage collection cannot run in between.
      await this.#lease.add(cid)
      await this.#sink.put(cid, block.bytes, this.#served.stream)
    } catch (error) {
      this.#failed.abort(error)
      return
    }
    this.#stored.push(stored)
    this.#acknowledging ??= this.#acknowledge()
  }

  /** Acknowledges in one frame all blocks that became durable in this turn of the event loop. */
  async #acknowledge(): Promise<void> {
    try {
      await new Promise((resolve) => setImmediate(resolve))
      while (this.#stored.length > 0) {
        const stored = this.#stored.splice(0)
        // Update the counts first, because the pusher may send more as soon as it reads the acknowledgement.
        this.#blocks -= stored.length
        this.#bytes -= stored.reduce((sum, { bytes }) => sum + bytes, 0)
        const cids = stored.map(({ cid }) => cid)
        await writeFrame(this.#served.stream, answerCodec.encode({ type: 'stored', cids }), this.#served.signal)
      }
    } catch (error) {
      this.#failed.abort(error)
    } finally {
      this.#acknowledging = undefined
    }
  }
}
