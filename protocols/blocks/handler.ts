import type { Connection, Libp2p, Logger, PeerId, Stream } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { anySignal } from '../shared/any-signal.ts'
import { closing } from '../shared/closing.ts'
import { CodedError, codeOf, messageOf } from '../shared/errors.ts'
import { readFrames } from '../shared/frames.ts'
import { memberId } from '../shared/peer-id.ts'
import { Semaphore } from '../shared/semaphore.ts'
import { createPace, type Pace } from '../shared/token-bucket.ts'
import { reject, type Verdict } from '../shared/verdict.ts'
import { WorkCount } from '../shared/work-count.ts'
import { ByteBudget } from './byte-budget.ts'
import { requestCodec, type Request } from './codec.ts'
import * as limits from './constants.ts'
import { refuse } from './frame-stream.ts'
import { Leases } from './leases.ts'
import { servePush, type Lease, type PushSink, type TakeBlocks } from './serve-push.ts'
import { serveWants, type BlockSource, type Served } from './serve-wants.ts'
import { unlessSilent } from './silence.ts'

/** The errors for which the peer is penalised. Any other error is local, or nobody's fault. */
const FAULT = /^E_(FRAME_.*|BLOCKS_(PROTOCOL|LIMIT|WRONG))$/

export interface BlocksHandlerInit {
  libp2p: Pick<Libp2p, 'handle' | 'unhandle'>
  /** Further protocols, whose streams are served like the others once they are wrapped. */
  lanes?: { protocols: string[]; wrap(stream: Stream, connection: Connection): Stream } | undefined
  source: BlockSource
  sink: PushSink
  take?: TakeBlocks<PeerId>
  /** Whether the peer may store blocks here: a full or light member of this node's cell. */
  mayPush(peer: PeerId): boolean
  /** Throws if the peer's own limits forbid it to store blocks. */
  authorizePush?(peer: PeerId): void
  /** Returns a check of each block for a peer that may fetch only some. The others are reported as absent. */
  filterFor?(peer: PeerId): ((cid: CID) => Promise<boolean>) | undefined
  /** A new lease for the blocks of one push. */
  lease(): Lease
  /** Whether a pin holds the block. */
  isPinned?: ((cid: CID) => Promise<boolean>) | undefined
  /** The rate limit on answers to each peer; BYTES_PER_SECOND_PER_PEER by default. */
  bytesPerSecondPerPeer?: number
  /** Blocks were sent to a peer that wanted them; for counting. */
  served?(blocks: number, bytes: number): void
  /** A stream was refused or ended for a fault: E_BLOCKS_*, or what storing failed with. */
  refused(peer: PeerId, code: string): void
  judge(peer: PeerId, verdict: Verdict): void
  log: Logger
}

export interface BlocksHandler {
  start(): Promise<void>
  /** Ends all streams and leases; idempotent. */
  stop(): Promise<void>
  /**
   * Ends the lease of a push whose last block is `root`, because the pin of that root is complete or removed.
   *
   * @param peer - keeps the leases of all other peers
   */
  settled(root: CID | string, peer?: string): void
  /** Bytes loaded for peers that have not yet taken them. */
  loadedBytes(): number
}

export function createBlocksHandler(init: BlocksHandlerInit): BlocksHandler {
  return new Handler(init)
}

class Handler implements BlocksHandler {
  readonly #init: BlocksHandlerInit
  readonly #budget = new ByteBudget(limits.MAX_LOADED_BYTES, limits.MAX_LOADED_BYTES_PER_PEER)
  readonly #pace: Pace
  readonly #wants = new WorkCount(limits.MAX_WANT_STREAMS_PER_PEER, limits.MAX_WANT_STREAMS)
  readonly #pushes = new WorkCount(limits.MAX_PUSH_STREAMS_PER_PEER, limits.MAX_PUSH_STREAMS)
  readonly #pushed = new Semaphore(limits.MAX_UNSTORED_PUSHED_BYTES)
  readonly #leases: Leases
  #stopped = new AbortController()

  constructor(init: BlocksHandlerInit) {
    this.#init = init
    this.#pace = createPace(init.bytesPerSecondPerPeer ?? limits.BYTES_PER_SECOND_PER_PEER)
    this.#leases = new Leases(() => init.lease(), init.isPinned)
  }

  async start(): Promise<void> {
    this.#stopped = new AbortController()
    const { libp2p, lanes } = this.#init
    const onStream = (stream: Stream, connection: Connection): Promise<void> =>
      this.#onStream(lanes?.protocols.includes(stream.protocol) ? lanes.wrap(stream, connection) : stream, connection)
    await libp2p.handle(this.#protocols, onStream, {
      maxInboundStreams: limits.MAX_STREAMS,
      maxOutboundStreams: limits.MAX_STREAMS,
      runOnLimitedConnection: true,
    })
  }

  async stop(): Promise<void> {
    this.#stopped.abort(new CodedError('E_STOPPING', 'the node is stopping'))
    await this.#init.libp2p.unhandle(this.#protocols)
    this.#leases.stop()
  }

  settled(root: CID | string, peer?: string): void {
    this.#leases.settled(root, peer)
  }

  loadedBytes(): number {
    return this.#budget.usedBytes
  }

  get #protocols(): string[] {
    return [limits.BLOCKS_PROTOCOL, ...(this.#init.lanes?.protocols ?? [])]
  }

  async #onStream(stream: Stream, { remotePeer }: Connection): Promise<void> {
    const signal = anySignal([closing(stream), this.#stopped.signal])
    const frames = readFrames(stream, { maxFrameBytes: limits.MAX_FRAME_BYTES, signal: this.#stopped.signal })
    try {
      const first = await firstFrame(stream, frames)
      if (first !== undefined)
        await this.#serve(first, remotePeer, servedOn(stream, remotePeer, { first, frames, signal }))
      await stream.close({ signal: AbortSignal.timeout(limits.STALL_MS) })
    } catch (error) {
      await this.#fail(stream, remotePeer, error)
    } finally {
      // Does nothing where both ends are closed.
      stream.abort(new CodedError('E_STREAM_CLOSED', 'served'))
      await frames.return(undefined).catch(() => undefined)
    }
  }

  async #fail(stream: Stream, peer: PeerId, error: unknown): Promise<void> {
    const code = codeOf(error)
    this.#init.log('a stream of %p ended - %s %s', peer, code, messageOf(error))
    if (FAULT.test(code)) this.#init.judge(peer, reject(code))
    if (stream.status !== 'open' || this.#stopped.signal.aborted) return
    this.#init.refused(peer, code)
    await refuse(stream, error).catch(() => stream.abort(new Error(code)))
  }

  async #serve(first: Request, peer: PeerId, served: Served): Promise<void> {
    if (first.type === 'want') {
      const sent = (blocks: number, bytes: number): void => this.#init.served?.(blocks, bytes)
      const source = filtered(this.#init.source, this.#init.filterFor?.(peer))
      const service = { source, budget: this.#budget, pace: this.#pace, sent }
      const admitted = await this.#wants.run(served.peer, () => serveWants(served, service))
      if (admitted === undefined) throw busy()
      return
    }
    this.#init.authorizePush?.(peer)
    if (!this.#init.mayPush(peer))
      throw new CodedError('E_BLOCKS_STRANGER', 'only members of the cell store blocks here')
    const take: TakeBlocks<string> = (from, cids, signal) => this.#take(peer, parsePeer(from), cids, signal)
    const admitted = await this.#pushes.run(served.peer, () =>
      this.#leases.run(served.peer, (lease) =>
        servePush(served, { sink: this.#init.sink, lease, take, room: this.#pushed }),
      ),
    )
    if (admitted === undefined) throw busy()
  }

  /**
   * This node fetches with its own rights, and the answer tells that a block exists. It therefore fetches only for a
   * pusher that may read every block, and only from a member of the cell.
   */
  async #take(pusher: PeerId, from: PeerId, cids: readonly CID[], signal: AbortSignal): Promise<ReadonlySet<CID>> {
    const isAllowed = this.#init.filterFor?.(pusher) === undefined && this.#init.mayPush(from)
    return (isAllowed ? this.#init.take?.(from, cids, signal) : undefined) ?? new Set()
  }
}

function parsePeer(text: string): PeerId {
  try {
    return memberId(text)
  } catch (cause) {
    throw new CodedError('E_BLOCKS_PROTOCOL', 'not a peer ID', { cause })
  }
}

function busy(): CodedError {
  return new CodedError('E_BLOCKS_BUSY', 'too many concurrent streams, from this peer or in total')
}

/** The first frame of a push holds a whole block, which takes long on a slow line. */
async function firstFrame(stream: Stream, frames: AsyncGenerator<Uint8Array>): Promise<Request | undefined> {
  const first = await unlessSilent(frames.next(), stream, limits.OPEN_TIMEOUT_MS, () => {
    const error = new CodedError('E_TIMEOUT', 'nothing was asked')
    stream.abort(error)
    return error
  })
  return first.done === true ? undefined : requestCodec.decode(first.value)
}

/** Frames are read with `next`, because leaving a loop would reset the stream before a refusal could be sent. */
function servedOn(
  stream: Stream,
  peer: PeerId,
  { first, frames, signal }: { first: Request; frames: AsyncGenerator<Uint8Array>; signal: AbortSignal },
): Served {
  let waiting: Request | undefined = first
  const next = async (): Promise<Request | undefined> => {
    const request = waiting
    waiting = undefined
    if (request !== undefined) return request
    const frame = await frames.next()
    return frame.done === true ? undefined : requestCodec.decode(frame.value)
  }
  return { stream, peer: peer.toString(), next, signal }
}

function filtered(source: BlockSource, mayFetch: ((cid: CID) => Promise<boolean>) | undefined): BlockSource {
  if (mayFetch === undefined) return source
  return {
    sizeOf: async (cid) => ((await mayFetch(cid)) ? source.sizeOf(cid) : undefined),
    get: async (cid) => ((await mayFetch(cid)) ? source.get(cid) : undefined),
  }
}
