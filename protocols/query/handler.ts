import type { Libp2p, Logger, PeerId, Stream } from '@libp2p/interface'
import { asError, CodedError, codeOf, messageOf } from '../shared/errors.ts'
import { failureOf } from '../shared/fields.ts'
import { writeFrame } from '../shared/frames.ts'
import { readEagerRequest } from '../shared/read-request.ts'
import { createHandler, type Handler } from '../shared/serve.ts'
import { WorkCount } from '../shared/work-count.ts'
import { frameCodec, requestCodec, type QueryFrame, type QueryParams, type QueryRequest } from './codec.ts'
import {
  MAX_QUERIES,
  MAX_QUERIES_PER_PEER,
  MAX_QUERY_STREAMS,
  MAX_ROWS,
  QUERY_PROTOCOL,
  QUERY_TIMEOUT_MS,
  REQUEST_TIMEOUT_MS,
} from './constants.ts'
import { untilAborted } from '../shared/until-aborted.ts'

export interface QueryHandlerInit {
  libp2p: Libp2p
  /** The topics that `serve` answers. Any other topic is refused with this list. */
  topics: readonly string[]
  /** The rows of an answer to `peer`: JSON documents. `signal` aborts when nobody reads them any more. */
  serve: (what: string, params: QueryParams, signal: AbortSignal, peer: PeerId) => AsyncIterable<unknown>
  log: Logger
  limits?: { perPeer?: number; total?: number; rows?: number; timeoutMs?: number }
}

/** Answers queries of peers, within limits that no peer can pass (spec.md, "Limits"). */
export function createQueryHandler(init: QueryHandlerInit): Handler {
  const standard = { perPeer: MAX_QUERIES_PER_PEER, total: MAX_QUERIES, rows: MAX_ROWS, timeoutMs: QUERY_TIMEOUT_MS }
  const limits = { ...standard, ...init.limits }
  const queries = new WorkCount(limits.perPeer, limits.total)

  async function* answer(request: QueryRequest, peer: PeerId, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const { what, params } = request
    if (!init.topics.includes(what)) {
      const hint = `it answers ${init.topics.join(', ')}`
      yield* refusal(new CodedError('E_QUERY_UNKNOWN', `this node does not know the query "${what}"`, { hint }))
      return
    }
    let rows = 0
    try {
      for await (const row of untilAborted(init.serve(what, params, signal, peer), signal)) {
        if (rows >= limits.rows) throw new CodedError('E_QUERY_TOO_LONG', `more than ${rows} rows`)
        yield frameCodec.encode({ type: 'row', row } as QueryFrame)
        rows++
      }
      yield frameCodec.encode({ type: 'end', rows })
    } catch (error) {
      // Nobody is there to read it when the stream is gone.
      if (signal.aborted) throw error
      yield* refusal(error)
    }
  }

  return createHandler(init.libp2p, QUERY_PROTOCOL, {
    maxStreams: MAX_QUERY_STREAMS,
    timeoutMs: limits.timeoutMs,
    async respond(stream, peer, signal) {
      const deadline = { timeoutMs: REQUEST_TIMEOUT_MS, faultCode: 'E_QUERY_PROTOCOL', signal }
      const { request, ended } = await readEagerRequest(stream, requestCodec, deadline)
      ended.catch((error: unknown) => stream.abort(asError(error)))
      const answered = await queries.run(peer.toString(), () => send(stream, answer(request, peer, signal), signal))
      if (answered === undefined)
        await send(stream, refusal(new CodedError('E_QUERY_BUSY', 'too many queries at once')), signal)
      await stream.close({ signal })
      await ended
    },
    onError: (error, peer) => init.log('query of %p ended - %s %s', peer, codeOf(error), messageOf(error)),
  })
}

async function send(stream: Stream, frames: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
  for await (const frame of frames) await writeFrame(stream, frame, signal)
}

async function* refusal(error: unknown): AsyncGenerator<Uint8Array> {
  yield frameCodec.encode(failureOf(error))
}
