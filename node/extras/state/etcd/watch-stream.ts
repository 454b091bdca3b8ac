import { once } from 'node:events'
import { spanOf } from '../../../../consensus/kv/index.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { Watch, WatchEvent, WatchRequest, WatchResponse } from '../kv/index.ts'
import { MAX_STREAMED_BYTES, type Backend } from './backend.ts'
import type { Call } from './call.ts'
import { METHODS, type WatchCreate, type WatchResponse as WireResponse } from './messages.ts'
import { idOf } from './protobuf.ts'
import { etcdError, grpcErrorOf } from './status.ts'

/** Marks a refused watch, and a progress report for all watches of the stream. */
const NO_WATCH = idOf(-1n)
const FRAGMENT_BYTES = 1_572_864
/** An upper bound of what an event takes besides its keys and values. */
const EVENT_BYTES = 128

interface OpenWatch {
  readonly id: string
  readonly request: WatchRequest
  readonly isFragmented: boolean
  readonly cancelled: AbortController
  source: Watch
  /** All events up to this revision have been sent. */
  reached: number
}

/** One stream of the method Watch, which carries any number of watches. */
export class WatchStream {
  readonly #backend: Backend
  readonly #caller: Caller
  readonly #call: Call
  readonly #watches = new Map<string, OpenWatch>()
  /** The watches that have yet to say how far they are, while the client waits for a progress report. */
  #asked: Set<OpenWatch> | undefined
  #lastEventRevision = 0
  #nextId = 0n

  constructor(backend: Backend, caller: Caller, call: Call) {
    this.#backend = backend
    this.#caller = caller
    this.#call = call
  }

  async run(): Promise<void> {
    const { signal } = this.#call
    signal.addEventListener('abort', () => this.#watches.forEach(({ cancelled }) => cancelled.abort()))
    for await (const message of this.#call.requests(MAX_STREAMED_BYTES)) {
      const { create, cancel, progress } = METHODS.Watch.request.decode(message)
      if (create !== undefined) await this.#create(create)
      else if (cancel !== undefined) await this.#cancel(this.#watches.get(cancel.watchId ?? ''))
      else if (progress !== undefined) await this.#askProgress()
    }
    // A client that has no more requests still gets its events.
    if (!signal.aborted) await once(signal, 'abort')
  }

  /** The next request waits for this one, because clients match the answers to their requests by order. */
  async #create(create: WatchCreate): Promise<void> {
    const request = requestOf(create)
    const { from, to } = spanOf(request)
    if (request.startRevision! < 0) return this.#refuse(etcdError('E_KV_COMPACTED').message)
    if (to !== undefined && from >= to) return this.#refuse('mvcc: watcher range is empty')
    if (create.watchId && this.#watches.has(create.watchId))
      return this.#refuse('mvcc: duplicate watch ID provided on the WatchStream')
    const cancelled = new AbortController()
    try {
      const source = this.#backend.keys.watch(this.#caller, request, cancelled.signal)
      const responses = source.responses[Symbol.asyncIterator]()
      const { revision } = (await responses.next()).value as WatchResponse
      if (this.#call.isEnded) return cancelled.abort()
      const id = create.watchId || this.#freeId()
      const reached = (request.startRevision || revision + 1) - 1
      const watch = { id, request, isFragmented: create.fragment === true, cancelled, source, reached }
      this.#watches.set(id, watch)
      await this.#send(revision, { watchId: id, created: true })
      void this.#forward(watch, responses).catch((error: unknown) => this.#onError(watch, error))
    } catch (error) {
      cancelled.abort()
      const { status, message } = grpcErrorOf(error)
      if (!['PermissionDenied', 'InvalidArgument', 'ResourceExhausted'].includes(status)) throw error
      await this.#refuse(`rpc error: code = ${status} desc = ${message}`)
    }
  }

  #freeId(): string {
    while (this.#watches.has(idOf(this.#nextId))) this.#nextId++
    return idOf(this.#nextId++)
  }

  async #refuse(cancelReason: string): Promise<void> {
    const revision = await this.#backend.revision(this.#caller)
    await this.#send(revision, { watchId: NO_WATCH, created: true, canceled: true, cancelReason })
  }

  async #forward(watch: OpenWatch, responses: AsyncIterator<WatchResponse>): Promise<void> {
    const { signal } = watch.cancelled
    for (;;) {
      const { done, value: response } = await responses.next()
      if (done || signal.aborted) return
      const { revision, events, created, compactRevision, resumeRevision } = response
      if (compactRevision !== undefined) return this.#cancel(watch, { compactRevision })
      if (resumeRevision !== undefined) {
        // etcd's clients do not expect to be cut off, so a slow one continues from history at its own pace.
        await responses.return?.()
        watch.source = this.#backend.keys.watch(
          this.#caller,
          { ...watch.request, startRevision: resumeRevision },
          signal,
        )
        responses = watch.source.responses[Symbol.asyncIterator]()
        if (this.#asked?.has(watch)) watch.source.requestProgress()
      } else if (events.length > 0) await this.#call.send(() => this.#framesOf(watch, response))
      else if (!created) await this.#onProgress(watch, revision)
    }
  }

  *#framesOf(watch: OpenWatch, { revision, events }: WatchResponse): Generator<Uint8Array> {
    if (watch.cancelled.signal.aborted) return
    watch.reached = revision
    this.#lastEventRevision = Math.max(this.#lastEventRevision, revision)
    const parts = watch.isFragmented ? fragmentsOf(events) : [events]
    const common = { header: this.#backend.header(revision), watchId: watch.id }
    for (const part of parts)
      yield METHODS.Watch.response.frame({ ...common, events: part, fragment: part !== parts.at(-1) })
  }

  async #onError(watch: OpenWatch, error: unknown): Promise<void> {
    if (watch.cancelled.signal.aborted) return
    const failure = grpcErrorOf(error)
    // The policy has changed. After any other failure, the client resumes all its watches on a new stream.
    if (failure.status !== 'PermissionDenied') return this.#call.end(failure)
    await this.#cancel(watch, { cancelReason: `rpc error: code = ${failure.status} desc = ${failure.message}` })
  }

  async #cancel(watch: OpenWatch | undefined, why: Partial<WireResponse> = {}): Promise<void> {
    if (watch === undefined) return
    this.#watches.delete(watch.id)
    watch.cancelled.abort()
    await this.#send(await this.#backend.revision(this.#caller), { watchId: watch.id, canceled: true, ...why })
    if (this.#asked?.delete(watch) && this.#asked.size === 0) await this.#reportProgress()
  }

  async #askProgress(): Promise<void> {
    this.#asked = new Set(this.#watches.values())
    for (const { source } of this.#asked) source.requestProgress()
    if (this.#asked.size > 0) return
    this.#asked = undefined
    const revision = await this.#backend.revision(this.#caller)
    await this.#call.send(() => (this.#watches.size === 0 ? [this.#frame(revision, { watchId: NO_WATCH })] : []))
  }

  async #onProgress(watch: OpenWatch, revision: number): Promise<void> {
    // A client would resume after the reported revision, which must not be before the start that it has asked for.
    const isBeforeStart = revision < watch.reached
    watch.reached = Math.max(watch.reached, revision)
    if (this.#asked?.delete(watch)) {
      if (isBeforeStart) this.#asked = undefined
      else if (this.#asked.size === 0) await this.#reportProgress()
    } else if (watch.request.progressNotify && !isBeforeStart) await this.#send(revision, { watchId: watch.id })
  }

  /** The reported revision must be reached by every watch, and must not be before any event that was sent. */
  async #reportProgress(): Promise<void> {
    let isSent = false
    this.#asked = undefined
    await this.#call.send(() => {
      const revision = this.#watches.values().reduce((least, { reached }) => Math.min(least, reached), Infinity)
      isSent = revision >= this.#lastEventRevision && revision < Infinity
      return isSent ? [this.#frame(revision, { watchId: NO_WATCH })] : []
    })
    if (!isSent && !this.#call.isEnded) await this.#askProgress()
  }

  #send(revision: number, response: Omit<WireResponse, 'header'>): Promise<void> {
    return this.#call.send(() => [this.#frame(revision, response)])
  }

  #frame(revision: number, response: Omit<WireResponse, 'header'>): Uint8Array {
    return METHODS.Watch.response.frame({ ...response, header: this.#backend.header(revision) })
  }
}

/** The keys are copied, so that a watch does not keep the buffer of its connection alive. */
function requestOf({ key, rangeEnd, startRevision = 0, progressNotify, prevKv, filters }: WatchCreate): WatchRequest {
  return {
    key: key?.length ? Uint8Array.from(key) : Uint8Array.of(0),
    rangeEnd: rangeEnd && Uint8Array.from(rangeEnd),
    startRevision,
    progressNotify,
    prevKv,
    noPut: filters.includes('noPut'),
    noDelete: filters.includes('noDelete'),
  }
}

function fragmentsOf(events: readonly WatchEvent[]): WatchEvent[][] {
  const fragments: WatchEvent[][] = []
  let room = 0
  for (const event of events) {
    const { kv, prevKv } = event
    const bytes = EVENT_BYTES + 2 * kv.key.length + kv.value.length + (prevKv?.value.length ?? 0)
    if (bytes > room) {
      fragments.push([])
      room = FRAGMENT_BYTES
    }
    fragments.at(-1)!.push(event)
    room -= bytes
  }
  return fragments
}
