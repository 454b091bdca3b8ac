import { setImmediate as nextTurn } from 'node:timers/promises'
import * as kv from '../../../../consensus/kv/index.ts'
import { ENTRY_BYTES, MAX_ANSWER_BYTES, MAX_CHANGES } from './responses.ts'
import type { WatchEvent, WatchRequest, WatchResponse } from './types.ts'

/** A watcher is cut off when new events find this much unread. */
const MAX_UNREAD_BYTES = 4_194_304
/** A response ends with the revision that reaches this size. */
const RESPONSE_BYTES = 524_288
const CHANGES_PER_TURN = 4096
const DELETED: kv.KeyRecord = [0, 0, 0, '', 0, new Uint8Array(0)]

export function eventOf(view: kv.KeyView, { key, revision, after, before }: kv.Change, prevKv: boolean): WatchEvent {
  return {
    type: after === null ? 'delete' : 'put',
    kv: { ...view.keyValue(key, after ?? DELETED), modRevision: revision },
    ...(prevKv && before !== null && { prevKv: view.keyValue(key, before) }),
  }
}

function weightOf({ kv: { key, value }, prevKv }: WatchEvent): number {
  return ENTRY_BYTES + key.length + value.length + (prevKv?.value.length ?? 0)
}

/** The weight of a change's event, without reading its values. */
function weightOfChange({ key, after, before }: kv.Change, prevKv: boolean): number {
  return ENTRY_BYTES + key.length + kv.sizeOf(after ?? DELETED) + kv.sizeOf((prevKv && before) || DELETED)
}

/** One watch. It reads history at its own pace until it has caught up. From then on, the hub hands it each change. */
export class Watcher {
  readonly span: kv.Span
  readonly request: WatchRequest
  readonly #current: () => kv.KeyView
  /** The first revision that has not been looked at, or from which changes are wanted. */
  #next: number
  #isLive = false
  #queue: WatchEvent[] = []
  #queuedBytes = 0
  /** The revision of the state whose changes were last offered. */
  #offered = 0
  #isProgressDue = false
  #resumeRevision: number | undefined
  #failure: { cause: unknown } | undefined
  #wake = (): void => undefined

  /** @param current - returns the state whose changes the hub has handed out */
  constructor(request: WatchRequest, current: () => kv.KeyView) {
    this.request = request
    this.span = kv.spanOf(request)
    this.#current = current
    this.#next = (request.startRevision ?? 0) > 0 ? request.startRevision! : current().meta.revision + 1
  }

  offer(view: kv.KeyView, change: kv.Change, event: (prevKv: boolean) => WatchEvent): void {
    if (!this.#isLive || !this.#wants(change)) return
    // One burst may be as large as an answer, because the reader has had no chance to take it.
    if (this.#queuedBytes > (this.#offered === view.meta.revision ? MAX_ANSWER_BYTES : MAX_UNREAD_BYTES)) {
      this.#resumeRevision = this.#queue[0]!.kv.modRevision
      this.#isLive = false
      this.#queue = []
    } else {
      this.#offered = view.meta.revision
      this.#queue.push(event(this.request.prevKv === true))
      this.#queuedBytes += weightOf(this.#queue.at(-1)!)
    }
    this.#wake()
  }

  /** Makes the watcher read the changes from a revision on by itself. */
  fallBack(revision: number): void {
    if (this.#isLive) this.#next = Math.max(this.#next, revision)
    this.#isLive = false
    this.#wake()
  }

  requestProgress(): void {
    this.#isProgressDue = true
    this.#wake()
  }

  fail(cause: unknown): void {
    this.#failure ??= { cause }
    this.#wake()
  }

  /** No variable here may hold a view. A waiting watcher would keep that state in memory and on disk. */
  async *responses(): AsyncGenerator<WatchResponse> {
    const { revision, compacted } = this.#current().meta
    this.#isLive = this.#next > revision
    yield { revision, events: [], created: true }
    if (this.#next < compacted) return yield { revision, events: [], compactRevision: compacted }
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure.cause
      const { meta } = this.#current()
      const quiet = { revision: meta.revision, events: [] }
      if (this.#resumeRevision !== undefined)
        return yield { revision: this.#resumeRevision - 1, events: [], resumeRevision: this.#resumeRevision }
      if (this.#queue.length > 0) yield this.#dequeue()
      else if (!this.#isLive) {
        if (this.#next < meta.kept) return yield { ...quiet, compactRevision: meta.compacted }
        const response = await this.#readHistory(compacted)
        if (response.compactRevision !== undefined) return yield response
        if (response.events.length > 0) yield response
        else await nextTurn()
      } else if (this.#isProgressDue) {
        this.#isProgressDue = false
        yield quiet
      } else await new Promise<void>((resolve) => (this.#wake = resolve))
    }
  }

  #wants({ key, revision, after }: kv.Change): boolean {
    const isFiltered = after === null ? this.request.noDelete : this.request.noPut
    return revision >= this.#next && !isFiltered && kv.isWithin(this.span, key)
  }

  #dequeue(): WatchResponse {
    let [count, bytes, revision] = [0, 0, 0]
    for (const event of this.#queue) {
      if (bytes >= RESPONSE_BYTES && event.kv.modRevision > revision) break
      revision = event.kv.modRevision
      bytes += weightOf(event)
      count += 1
    }
    this.#queuedBytes -= bytes
    return { revision, events: this.#queue.splice(0, count) }
  }

  /** @param compacted - as in etcd, an event of this revision has no previous value, because that has been compacted */
  async #readHistory(compacted: number): Promise<WatchResponse> {
    const view = this.#current()
    const events: WatchEvent[] = []
    let [seen, bytes, revision] = [0, 0, 0]
    for (const change of view.changes(this.#next, this.span)) {
      if ((bytes >= RESPONSE_BYTES || seen >= CHANGES_PER_TURN) && change.revision > revision) {
        this.#next = change.revision
        return { revision, events }
      }
      revision = change.revision
      if (++seen % CHANGES_PER_TURN === 0) await nextTurn()
      if (this.#failure !== undefined) throw this.#failure.cause
      if (!this.#wants(change)) continue
      const prevKv = this.request.prevKv === true && revision > compacted
      bytes += weightOfChange(change, prevKv)
      // Such a revision exceeds the limit of history too, so the next write compacts it anyway.
      if (bytes > MAX_ANSWER_BYTES + RESPONSE_BYTES || events.length > MAX_CHANGES)
        return { revision, events: [], compactRevision: revision + 1 }
      events.push(eventOf(view, change, prevKv))
    }
    this.#next = Math.max(this.#next, view.meta.revision + 1)
    this.#isLive = this.#next > this.#current().meta.revision
    return { revision: view.meta.revision, events }
  }
}
