import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { OWNER, type Asker, type Caller } from './caller.ts'
import type { Reply } from './reply.ts'
import type { DocumentOf, ParamsOf, Route, RowOf } from './route.ts'

/** One call that has been validated and authorised. */
export interface Call<P = Record<string, unknown>> {
  params: P
  caller: Caller
  /** The node that is to answer, if the path began with `/nodes/NAME`. */
  onNode?: string | undefined
  /** @param name - in lower case */
  header(name: string): string | undefined
  /** The bytes of an upload. The iterator throws if the sender stalls. */
  upload(): AsyncIterable<Uint8Array>
  /** Aborts when the caller has gone or the listener stops. */
  signal: AbortSignal
  /** The caller and the signal together, for the operations that check rights themselves. */
  asker: Asker
  /** The HTTP response, for adding a trailer or cutting the connection. A call within the process has none. */
  outgoing: Pick<ServerResponse, 'addTrailers' | 'destroy' | 'socket' | 'req'> | undefined
  /** The bytes of the answer go straight to a socket, which may free them (host/block-buffers.ts). */
  isForSending?: boolean | undefined
  /** Reports the answer's document or one of its rows, so that the journal can record the CID that a call created. */
  answered(document: unknown): void
  /** Reports the error that ended an answer after its first byte. */
  brokenOff(error: unknown): void
  /** Throws if the caller may no longer make this call, because the policy has changed. */
  recheck?(): void
}

/** Whether the caller has shown that it can reach the node's directory, which the API token alone does not show. */
export function isOwnerOnSocket({ caller, outgoing }: Pick<Call, 'caller' | 'outgoing'>): boolean {
  const socket = outgoing?.socket
  return caller === OWNER && socket?.destroyed === false && socket.remoteAddress === undefined
}

/** A route and the function that answers it on this node. */
export interface Handler {
  route: Route
  answer(call: Call): Promise<unknown>
  /** Replaces the usual error document over HTTP, for routes that imitate another program's API. */
  formatError?(error: unknown): Reply
}

export interface TypedBytes {
  type: string
  chunks: AsyncIterable<Uint8Array>
}

/** The answer of a route that declares `upgrade`. */
export class Upgrade {
  /** Takes over the connection and writes the 101 response. The arguments are those of `handleUpgrade` in `ws`. */
  readonly accept: (request: IncomingMessage, socket: Socket, head: Buffer) => void

  /** Frees the request and its response at the upgrade. The call's `signal` then no longer reports a disconnection. */
  readonly isDetached: boolean

  constructor(accept: Upgrade['accept'], { isDetached = false } = {}) {
    this.accept = accept
    this.isDetached = isDetached
  }
}

/** What the route declares: a document, rows, bytes or an upgrade. A `Reply` chooses its own status and headers. */
export type Answer<R extends Route> =
  | DocumentOf<R>
  | AsyncIterable<RowOf<R>>
  | (R['answers'] extends { bytes: readonly string[] } ? AsyncIterable<Uint8Array> | TypedBytes : never)
  | (R['answers'] extends { upgrade: string } ? Upgrade : never)
  | Reply

/** Makes a handler whose parameters and answer are typed by the route. */
export function serve<R extends Route>(
  route: R,
  handle: (call: Call<ParamsOf<R>>) => Answer<R> | Promise<Answer<R>>,
): Handler {
  return { route, answer: async (call) => handle(call as unknown as Call<ParamsOf<R>>) }
}

/** An answer whose kind is explicit. */
export type Content = { document: unknown } | { rows: AsyncIterable<unknown> } | TypedBytes

/** Classifies a handler's answer. The document of a stale read gets `stale: true`. */
export function contentOf({ answers }: Route, call: Call, answer: unknown): Content {
  if (isTypedBytes(answer)) return answer
  call.answered(answer)
  if (!isIterable(answer))
    return { document: call.params['stale'] === true ? { ...(answer as object), stale: true } : answer }
  const [type] = answers.bytes ?? []
  return type === undefined ? { rows: answer } : { type, chunks: answer as AsyncIterable<Uint8Array> }
}

function isIterable(answer: unknown): answer is AsyncIterable<unknown> {
  return answer !== null && typeof answer === 'object' && Symbol.asyncIterator in answer
}

function isTypedBytes(answer: unknown): answer is TypedBytes {
  return answer !== null && typeof answer === 'object' && 'chunks' in answer && isIterable(answer.chunks)
}
