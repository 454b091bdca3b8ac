import type { ServerResponse } from 'node:http'
import { bytes, json, ndjson } from './answer.ts'
import type { Right } from './guard.ts'
import { Reply } from './reply.ts'
import type { DocumentOf, ParamsOf, Route, RowOf } from './route.ts'

/** One request, checked. */
export interface Call<P = Record<string, unknown>> {
  params: P
  /** Of the caller; to look, where anybody may call. */
  right: Right
  /** @param name - in lower case */
  header(name: string): string | undefined
  /** The bytes of an upload; ends with an error when the sender stalls. */
  upload(): AsyncIterable<Uint8Array>
  /** Aborts when the client has gone or the API stops. */
  signal: AbortSignal
  /** For an answer that cannot be finished: to say so in a trailer, or to cut the connection. */
  outgoing: Pick<ServerResponse, 'addTrailers' | 'destroy' | 'socket' | 'req'>
  /** Told of the document of an answer, and of each of its rows: the journal notes which CID a call has made. */
  answered(document: unknown): void
  /** Told why an answer that had begun could not be finished. */
  brokenOff(error: unknown): void
}

/** A route with what answers it on this node. */
export interface Handler {
  route: Route
  answer(call: Call): Promise<Reply>
}

/**
 * A document, or rows, or bytes, as the route declares them; bytes of a route with several types come with theirs. A
 * `Reply` is sent as it is.
 */
type Answer<R extends Route> =
  | DocumentOf<R>
  | AsyncIterable<RowOf<R>>
  | (R['answers'] extends { bytes: readonly string[] } ? AsyncIterable<Uint8Array> | TypedBytes : never)
  | Reply

export interface TypedBytes {
  type: string
  chunks: AsyncIterable<Uint8Array>
}

/** Ties what answers a route to the types of its parameters and its answer. */
export function serve<R extends Route>(
  route: R,
  handle: (call: Call<ParamsOf<R>>) => Answer<R> | Promise<Answer<R>>,
): Handler {
  return {
    route,
    answer: async (call) => replyOf(route, call, await handle(call as unknown as Call<ParamsOf<R>>)),
  }
}

function replyOf({ answers }: Route, call: Call, answer: unknown): Reply | Promise<Reply> {
  if (answer instanceof Reply) return answer
  if (isTypedBytes(answer)) return bytes(call, answer.chunks, answer.type)
  call.answered(answer)
  if (!isIterable(answer)) return json(call.params['stale'] === true ? { ...(answer as object), stale: true } : answer)
  const [type] = answers.bytes ?? []
  return type === undefined ? ndjson(call, answer) : bytes(call, answer as AsyncIterable<Uint8Array>, type)
}

function isIterable(answer: unknown): answer is AsyncIterable<unknown> {
  return answer !== null && typeof answer === 'object' && Symbol.asyncIterator in answer
}

function isTypedBytes(answer: unknown): answer is TypedBytes {
  return answer !== null && typeof answer === 'object' && 'chunks' in answer && isIterable(answer.chunks)
}
