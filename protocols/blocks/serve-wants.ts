import type { Stream } from '@libp2p/interface'
import { setTimeout as delay } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import { anySignal } from '../shared/any-signal.ts'
import { CodedError } from '../shared/errors.ts'
import type { Pace } from '../shared/token-bucket.ts'
import type { ByteBudget } from './byte-budget.ts'
import { answerCodec, type Block, type Request } from './codec.ts'
import { ANSWER_STALL_MS, BATCH_BYTES, MAX_BLOCK_BYTES, MAX_LOADED_BYTES } from './constants.ts'
import { costOf } from './cost.ts'
import { writeFrame } from './frame-stream.ts'
import { WantQueue } from './want-queue.ts'

/** The sizes of so many wanted blocks are looked up together, which takes one trip to the disk. */
const SIZES_AT_ONCE = 64
/** A stream of blocks comes from the disk and not from its cache, so several reads must be under way. */
const FRAMES_AHEAD = 4
/** With more of the budget in use, a stream holds only two frames. Otherwise a few slow readers would take all of it. */
const AHEAD_UP_TO_BYTES = MAX_LOADED_BYTES / 4

export interface BlockSource {
  /** Bytes of the block, undefined when it is not here. */
  sizeOf(cid: CID): Promise<number | undefined>
  /** Never fails: undefined for what cannot be read. */
  get(cid: CID): Promise<Uint8Array | undefined>
}

export interface WantService {
  readonly source: BlockSource
  readonly budget: ByteBudget
  readonly pace: Pace
  readonly sent: (blocks: number, bytes: number) => void
}

export interface Served {
  readonly stream: Stream
  readonly peer: string
  /** What the peer says next; undefined once it has closed its end. */
  readonly next: () => Promise<Request | undefined>
  /** The stream is gone, or the node stops. */
  readonly signal: AbortSignal
}

interface Batch {
  loaded: Promise<{ blocks: Block[]; absent: Uint8Array[] }>
  release(): void
}

/**
 * Answers wants in their order. The next frames are loaded while one leaves, and all count against the budget: a client
 * that reads nothing costs at most five frames, however much it wants.
 *
 * @throws {CodedError} E_BLOCKS_PROTOCOL, E_BLOCKS_LIMIT, E_FRAME_* for the client's fault, E_BLOCKS_STALLED
 */
export async function serveWants(served: Served, service: WantService): Promise<void> {
  const queue = new WantQueue()
  const left = new AbortController()
  const reading = readWants(served.next, queue).finally(() => {
    queue.end()
    left.abort()
  })
  const signal = anySignal([served.signal, left.signal])
  const answering = new Answering({ ...served, signal }, queue, service).run().catch((error: unknown) => {
    if (!signal.aborted) throw error
  })
  // The stream ends with whichever comes first: the client leaves or misbehaves, or the stream idles or stalls.
  await Promise.race([reading, answering])
  if (left.signal.aborted) await answering
}

async function readWants(next: Served['next'], queue: WantQueue): Promise<void> {
  for (let request = await next(); request !== undefined; request = await next()) {
    if (request.type !== 'want')
      throw new CodedError('E_BLOCKS_PROTOCOL', 'the peer pushed a block on a stream for block requests')
    request.cids.forEach(parseCid)
    queue.add(request)
  }
}

/** @throws {CodedError} E_BLOCKS_PROTOCOL */
export function parseCid(bytes: Uint8Array): CID {
  try {
    return CID.decode(bytes)
  } catch (cause) {
    throw new CodedError('E_BLOCKS_PROTOCOL', 'not a CID', { cause })
  }
}

class Answering {
  readonly #served: Served
  readonly #queue: WantQueue
  readonly #service: WantService
  /** The next wants, by the arrays that the queue holds. The size is undefined for a block that is not here. */
  #sized = new Map<Uint8Array, { cid: CID; size: number | undefined }>()
  #heldFrames = 0
  #onReleased: (() => void) | undefined

  constructor(served: Served, queue: WantQueue, service: WantService) {
    this.#served = served
    this.#queue = queue
    this.#service = service
  }

  async run(): Promise<void> {
    const ahead: Promise<Batch | undefined>[] = []
    const loadNext = (): void => {
      const next = ahead.at(-1)?.then((before) => before && this.#load()) ?? this.#load()
      next.catch(() => {})
      ahead.push(next)
    }
    while (ahead.length < FRAMES_AHEAD) loadNext()
    try {
      for (let batch; (batch = await ahead.shift()) !== undefined;) {
        loadNext()
        await this.#send(batch)
      }
    } finally {
      for (const next of ahead) next.then((batch) => batch?.release()).catch(() => {})
    }
  }

  async #send({ loaded, release }: Batch): Promise<void> {
    const { stream, peer, signal } = this.#served
    try {
      const { blocks, absent } = await loaded
      const sizes = blocks.map(({ bytes }) => bytes.byteLength)
      const waitMs = this.#service.pace(peer, costOf(sizes, absent.length), performance.now())
      if (waitMs > 0) await delay(waitMs, undefined, { signal })
      this.#queue.answered(blocks.length + absent.length)
      await writeFrame(stream, answerCodec.encode({ type: 'blocks', blocks, absent }), signal, ANSWER_STALL_MS)
      const bytes = sizes.reduce((sum, size) => sum + size, 0)
      if (sizes.length > 0) this.#service.sent(sizes.length, bytes)
    } finally {
      release()
    }
  }

  async #load(): Promise<Batch | undefined> {
    if (!(await this.#queue.some())) return undefined
    while (this.#heldFrames >= 2 && this.#service.budget.usedBytes > AHEAD_UP_TO_BYTES)
      await new Promise<void>((resolve) => (this.#onReleased = resolve))
    const absent = this.#queue.takeCancelled()
    const { found, bytes } = await this.#choose(absent)
    const { peer, signal } = this.#served
    const giveBack = await this.#service.budget.reserve(peer, bytes, signal)
    this.#heldFrames += 1
    const release = (): void => {
      giveBack()
      this.#heldFrames -= 1
      this.#onReleased?.()
    }
    const loaded = Promise.all(found.map(([, cid]) => this.#service.source.get(cid))).then((read) => ({
      blocks: found.flatMap(([cid], at) => (read[at] === undefined ? [] : [{ cid, bytes: read[at] }])),
      absent: [...absent, ...found.flatMap(([cid], at) => (read[at] === undefined ? [cid] : []))],
    }))
    loaded.catch(() => {})
    return { loaded, release }
  }

  /** Takes the wants for one frame. Local blocks go into `found`, up to BATCH_BYTES or one larger block. */
  async #choose(absent: Uint8Array[]): Promise<{ found: [Uint8Array, CID][]; bytes: number }> {
    const found: [Uint8Array, CID][] = []
    let bytes = 0
    // A block may have arrived while the last frame was waiting.
    for (const [cid, { size }] of this.#sized) if (size === undefined) this.#sized.delete(cid)
    for (let cid = this.#queue.next(); cid !== undefined && bytes < BATCH_BYTES; cid = this.#queue.next()) {
      if (!this.#sized.has(cid)) await this.#lookUpSizes()
      const { cid: parsed, size } = this.#sized.get(cid)!
      const isHere = size !== undefined && size <= MAX_BLOCK_BYTES
      if (isHere && found.length > 0 && bytes + size > BATCH_BYTES) break
      if (!this.#queue.take(cid)) continue
      if (!isHere) {
        absent.push(cid)
        continue
      }
      found.push([cid, parsed])
      bytes += size
    }
    return { found, bytes }
  }

  async #lookUpSizes(): Promise<void> {
    const sized = this.#queue.peek(SIZES_AT_ONCE).map(async (bytes) => {
      const cid = CID.decode(bytes)
      return [bytes, { cid, size: await this.#service.source.sizeOf(cid) }] as const
    })
    this.#sized = new Map(await Promise.all(sized))
  }
}
