import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { EventLog } from '../../../base/host/events.ts'
import type { Caller } from '../../../base/http/caller.ts'
import type { CallOptions } from '../../../base/http/local-call.ts'
import { EVENTS_TYPE, type Live } from '../../../base/http/route.ts'
import type { TypedBytes } from '../../../base/http/serve.ts'
import type { FeatureApi } from '../../../base/http/server.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { isEndless, type Method } from '../../../base/http/methods.ts'

const MAX_CHUNK_BYTES = 65_536

/** What the transports need of a node. */
export interface Backend {
  api: Pick<FeatureApi, 'call' | 'authenticate' | 'stopping'>
  methods: ReadonlyMap<string, Method>
  events: Pick<EventLog, 'cursor'>
  log: Log
  now(): number
  /** Counts a call for the metrics. */
  count(transport: 'jsonrpc' | 'graphql'): void
}

export type Params = Record<string, unknown>

/** A part of a stream. `resume` holds the parameters that continue the stream after it; `bytes` is in base64. */
export type Item = { rows: unknown[]; resume?: object } | { bytes: string }

export type Answer = { document: unknown } | { items: AsyncIterable<Item> }

/** Calls a method through the API's dispatcher. A stream that was cut short always throws, even if its handler just returns. */
export async function callMethod(
  { api, events }: Pick<Backend, 'api' | 'events'>,
  { route, isUpload }: Method,
  given: Params,
  { caller, controller }: { caller: Caller; controller: { readonly signal: AbortSignal } },
): Promise<Answer> {
  // Without a known start, events that happen while a client reconnects would be lost silently.
  const start = route.produces.includes(EVENTS_TYPE) && given['cursor'] === undefined ? { cursor: events.cursor } : NONE
  const options: CallOptions = { caller, controller }
  let params = start === NONE ? given : { ...given, ...start }
  if (isUpload) ({ params, upload: options.upload } = splitUpload(given, route.accepts[0]!))
  const content = await api.call(route, params, options)
  if ('document' in content) return content
  const live = isEndless(route, params) ? route.live : undefined
  const source = 'rows' in content ? content.rows : content.type === EVENTS_TYPE ? eventsIn(content.chunks) : undefined
  const signals = [caller.ended, api.stopping, controller.signal]
  if (source === undefined) return { items: itemsOf({ bytes: '' }, (content as TypedBytes).chunks, partsOf, signals) }
  const first = live?.resume === undefined ? { rows: [] } : { rows: [], resume: start }
  return { items: itemsOf(first, source, grouping(live), signals) }
}

const NONE = {}

function splitUpload({ body, bodyType, ...params }: Params, usualType: string): { params: Params; upload: TypedBytes } {
  if (typeof body !== 'string' || !/^[\w+/-]*={0,2}$/.test(body))
    throw new CodedError('E_PARAMETER', 'body: give the bytes to upload in base64')
  async function* chunks() {
    yield Buffer.from(body as string, 'base64')
  }
  return { params, upload: { type: typeof bodyType === 'string' ? bodyType : usualType, chunks: chunks() } }
}

/**
 * One generator does all of this, because each one takes nearly a kilobyte for as long as its stream is open.
 *
 * @param first - an empty item, which says that the stream is open, and whether it can be resumed
 */
async function* itemsOf<T>(
  first: Item,
  source: AsyncIterable<T>,
  convert: (value: T) => Iterable<Item>,
  signals: (AbortSignal | undefined)[],
): AsyncIterable<Item> {
  try {
    // The handler's stream has not been read yet. Leaving before this item would not release that stream.
    yield first
    for await (const value of source)
      for (const item of convert(value)) {
        throwIfAborted(signals)
        yield item
      }
  } finally {
    throwIfAborted(signals)
  }
}

function throwIfAborted(signals: (AbortSignal | undefined)[]): void {
  for (const signal of signals) signal?.throwIfAborted()
}

/** Returns a function that gathers rows until the stream can be resumed after one. */
function grouping(live: Live | undefined): (row: unknown) => Item[] {
  const rows: unknown[] = []
  return (row) => {
    if (live?.isMarker?.(row) !== true) rows.push(row)
    const resume = live?.resume?.(row)
    if (resume !== undefined) return [{ rows: rows.splice(0), resume }]
    return live?.resume === undefined ? [{ rows: rows.splice(0) }] : []
  }
}

function* partsOf(chunk: Uint8Array): Iterable<Item> {
  const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength)
  for (let at = 0; at < bytes.length; at += MAX_CHUNK_BYTES)
    yield { bytes: bytes.toString('base64', at, at + MAX_CHUNK_BYTES) }
}

/** Within the process, each chunk is one whole event or comment. */
async function* eventsIn(chunks: AsyncIterable<Uint8Array>): AsyncIterable<unknown> {
  for await (const chunk of chunks) {
    const [, data] = /(?:^|\n)data: ([^\n]*)/.exec(Buffer.from(chunk).toString()) ?? []
    if (data !== undefined) yield JSON.parse(data)
  }
}
