import { MAX_RANGE, type SyncEpoch, type SyncClient } from '../../../../protocols/sync/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { FollowOptions, Source, SyncRun } from './sync-peers.ts'

/** The limits on ranges that are fetched ahead of verification, and on their buffered bytes. */
const MAX_RANGES = 12
export const MAX_WAITING_BYTES = 33_554_432
/** The limits on epochs that are verified together, because decoding them blocks the event loop. */
const MAX_RUN = 32
const MAX_RUN_BYTES = 1_048_576

/**
 * Fetches missing epochs in parallel, one range per peer, and verifies them in order. If a peer fails, its range goes
 * to another peer and it is not asked again in this run.
 *
 * @throws what `take` throws
 */
export async function catchUp(run: SyncRun, sources: readonly Source[]): Promise<void> {
  const catching = new CatchUp(run, sources)
  try {
    await catching.run()
  } finally {
    catching.stop()
  }
}

class CatchUp {
  readonly #run: SyncRun
  /** The peers that have not failed. */
  readonly #sources: Set<Source>
  /** The ranges in order of height. The first one is being verified. */
  readonly #ranges: FollowRange[] = []
  /** The height of the first epoch that no range covers. */
  #next: number
  #changed = Promise.withResolvers<void>()

  constructor(run: SyncRun, sources: readonly Source[]) {
    this.#run = run
    this.#sources = new Set(sources)
    this.#next = run.chain.height + 1
  }

  async run(): Promise<void> {
    const { signal } = this.#run
    const onAbort = (): void => this.#wake()
    signal.addEventListener('abort', onAbort)
    try {
      while (!signal.aborted) {
        this.#assignRanges()
        const [range] = this.#ranges
        if (range === undefined) return
        const received = range.shift()
        if (received !== undefined) {
          if (!(await this.#accept(range, received))) return
        } else if (range.isDone) this.#ranges.shift()
        // Every peer that had it has failed.
        else if (range.source === undefined) return
        else await this.#changed.promise
      }
    } finally {
      signal.removeEventListener('abort', onAbort)
    }
  }

  stop(): void {
    for (const range of this.#ranges) range.cancel()
    this.#wake()
  }

  /** @returns false if accepted epochs were discarded meanwhile, so that the run must start over */
  async #accept(range: FollowRange, { epochs, source }: Received): Promise<boolean> {
    const { chain, verify, take } = this.#run
    // The buffer has room again, so paused reads can continue.
    this.#wake()
    for (let rest = epochs; ;) {
      rest = rest.filter(({ height }) => height > chain.height)
      if (rest.length === 0) return true
      if (rest[0]!.height > chain.height + 1) return false
      const held = await verify(rest)
      if (typeof held === 'number') {
        await take()
        rest = rest.slice(held)
      } else if (rest[0]!.height > chain.height) {
        this.#distrust(range, rest[0]!.height, source, held)
        return true
      }
    }
  }

  /** Refetches the peer's epochs from `height` onward from other peers. */
  #distrust(range: FollowRange, height: number, source: Source, code: string): void {
    this.#run.peers.lied(source.peer, code)
    this.#sources.delete(source)
    range.unshift(height)
    for (const other of this.#ranges) other.distrust(source)
  }

  /** Assigns each unassigned range to an idle peer, lowest range first. */
  #assignRanges(): void {
    for (const range of this.#ranges) if (range.source === undefined && !range.isComplete) this.#assign(range)
    while (this.#ranges.length < MAX_RANGES) {
      const source = this.#free(this.#next)
      if (source === undefined) return
      const range = new FollowRange(this.#next, Math.min(this.#next + MAX_RANGE - 1, source.height))
      this.#next = range.to + 1
      this.#ranges.push(range)
      void this.#read(range, source)
    }
  }

  #assign(range: FollowRange): void {
    const source = this.#free(range.next) ?? (range === this.#ranges[0] ? this.#takeOver(range.next) : undefined)
    if (source !== undefined) void this.#read(range, source)
  }

  #free(height: number): Source | undefined {
    const busy = new Set(this.#ranges.map(({ source }) => source))
    return [...this.#sources].find((source) => !busy.has(source) && has(source, height))
  }

  /** Takes a peer away from a later range, because the first range blocks all the others. */
  #takeOver(height: number): Source | undefined {
    const later = this.#ranges.findLast(({ source }) => source !== undefined && has(source, height))
    const source = later?.source
    later?.cancel()
    this.#wake()
    return source
  }

  async #read(range: FollowRange, source: Source): Promise<void> {
    const { client, options, peers } = this.#run
    try {
      if (await range.read(source, client, options, () => this.#room(range))) peers.helped(source.peer)
    } catch (error) {
      this.#sources.delete(source)
      if (!this.#run.signal.aborted) peers.failed(source.peer, error)
    }
    this.#wake()
  }

  /** Applies backpressure until enough buffered epochs have been verified. */
  async #room(range: FollowRange): Promise<void> {
    this.#wake()
    while (range.source !== undefined && this.#isFull(range) && !this.#run.signal.aborted) await this.#changed.promise
  }

  /** Only its own bytes count against the first range, so that later ranges cannot block it. */
  #isFull(range: FollowRange): boolean {
    const counted = range === this.#ranges[0] ? [range] : this.#ranges
    return counted.reduce((sum, { byteLength }) => sum + byteLength, 0) >= MAX_WAITING_BYTES
  }

  #wake(): void {
    this.#changed.resolve()
    this.#changed = Promise.withResolvers()
  }
}

function has({ height, lowest }: Source, wanted: number): boolean {
  return height >= wanted && lowest <= wanted
}

/** Consecutive epochs from one peer. */
interface Received {
  readonly epochs: readonly SyncEpoch[]
  readonly source: Source
}

/** A range of heights, with the peer that is asked for it and the received epochs that await verification. */
class FollowRange {
  /** The last height of the range. */
  readonly to: number
  /** The next height to verify. */
  #from: number
  #waiting: { readonly epoch: SyncEpoch; readonly source: Source }[] = []
  #source: Source | undefined
  #reading = new AbortController()

  constructor(from: number, to: number) {
    this.#from = from
    this.to = to
  }

  /** The peer that is being asked. */
  get source(): Source | undefined {
    return this.#source
  }

  /** The next height to receive. */
  get next(): number {
    return this.#from + this.#waiting.length
  }

  get isComplete(): boolean {
    return this.next > this.to
  }

  get isDone(): boolean {
    return this.#from > this.to
  }

  get byteLength(): number {
    return this.#waiting.reduce((sum, { epoch }) => sum + sizeOf(epoch), 0)
  }

  /** Removes the next batch to verify. All of its epochs come from one peer. */
  shift(): Received | undefined {
    const source = this.#waiting[0]?.source
    if (source === undefined) return undefined
    let bytes = 0
    const end = this.#waiting.findIndex((received, at) => {
      bytes += sizeOf(received.epoch)
      return received.source !== source || at === MAX_RUN || (at > 0 && bytes > MAX_RUN_BYTES)
    })
    const epochs = this.#waiting.splice(0, end < 0 ? Infinity : end).map(({ epoch }) => epoch)
    this.#from += epochs.length
    return { epochs, source }
  }

  /** Discards the invalid epoch at this height and all later ones, so that they are fetched again. */
  unshift(height: number): void {
    this.#from = height
    this.#waiting = []
    this.cancel()
  }

  /** Discards the epochs from this source, and all that follow them. */
  distrust(source: Source): void {
    const first = this.#waiting.findIndex((received) => received.source === source)
    if (first >= 0) this.#waiting.length = first
    if (first >= 0 || this.#source === source) this.cancel()
  }

  cancel(): void {
    this.#source = undefined
    this.#reading.abort(new CodedError('E_SYNC_ABANDONED', 'another peer is asked'))
  }

  /**
   * Fetches the missing epochs that the source has, and awaits `room` after each one.
   *
   * @returns false if the read was cancelled
   * @throws {CodedError} E_SYNC_SHORT, E_SYNC_SLOW, or the client's
   */
  async read(source: Source, client: SyncClient, options: FollowOptions, room: () => Promise<void>): Promise<boolean> {
    const reading = new AbortController()
    this.#source = source
    this.#reading = reading
    const from = this.next
    const count = Math.min(MAX_RANGE, Math.min(this.to, source.height) - from + 1)
    let got = 0
    try {
      const epochs = client.range(source.peer, from, count, reading.signal)
      for await (const epoch of withMinimumRate(epochs, reading, options)) {
        if (reading.signal.aborted) return false
        this.#waiting.push({ epoch, source })
        got++
        await room()
        if (reading.signal.aborted) return false
      }
      if (got < count && !reading.signal.aborted)
        throw new CodedError('E_SYNC_SHORT', `${got} of the ${count} epochs that the peer announced have arrived`)
      return true
    } catch (error) {
      // An abort is no fault of the source, unless it was too slow.
      const reason: unknown = reading.signal.reason
      if (!reading.signal.aborted) throw error
      if (reason instanceof CodedError && reason.code === 'E_SYNC_SLOW') throw reason
      return false
    } finally {
      if (this.#reading === reading) this.#source = undefined
    }
  }
}

function sizeOf({ block, certificate }: SyncEpoch): number {
  return block.byteLength + certificate.byteLength
}

/** Gives up on a slow peer, also on one that sends each epoch just before a timeout. */
async function* withMinimumRate(
  epochs: AsyncGenerator<SyncEpoch>,
  reading: AbortController,
  { graceMs, minBytesPerSecond }: FollowOptions,
): AsyncGenerator<SyncEpoch> {
  let leftMs = graceMs
  try {
    for (;;) {
      const since = performance.now()
      const slow = (): void => reading.abort(new CodedError('E_SYNC_SLOW', 'epochs come too slowly'))
      const timer = setTimeout(slow, Math.max(0, leftMs))
      const next = await epochs.next().finally(() => clearTimeout(timer))
      if (next.done === true) return
      leftMs -= performance.now() - since
      leftMs = Math.min(graceMs, leftMs + (sizeOf(next.value) * 1000) / minBytesPerSecond)
      yield next.value
    }
  } finally {
    await epochs.return(undefined)
  }
}
