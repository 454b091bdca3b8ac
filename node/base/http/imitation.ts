import { errorBody } from '../host/errors.ts'
import { bytes } from './answer.ts'
import { Reply } from './reply.ts'
import { JSON_TYPE } from './route.ts'
import type { Call } from './serve.ts'

// Helpers for routes that imitate another program's API.

/** Returns the message and the hint as one text, because other programs' clients show only one. */
export function errorSentence(error: unknown): string {
  const { message, hint } = errorBody(error).error
  return hint ? `${message}; ${hint}` : message
}

/** Other programs' clients do not read our trailer, so a stream that fails is always cut. */
export async function cutOnError(
  call: Call<unknown>,
  chunks: AsyncIterable<Uint8Array>,
  type: string,
  headers: Reply['headers'] = {},
): Promise<Reply> {
  const { caller, outgoing, answered, brokenOff } = call
  const reply = await bytes({ caller, outgoing, answered, brokenOff, header: () => undefined }, chunks, type)
  return new Reply(reply.status, { ...reply.headers, ...headers }, reply.body)
}

/** Streams one JSON document per line, under the type that Go programs give such a stream. */
export function jsonLines(call: Call<unknown>, rows: AsyncIterable<unknown> | Iterable<unknown>): Promise<Reply> {
  async function* lines(): AsyncIterable<Uint8Array> {
    for await (const row of rows) yield Buffer.from(`${JSON.stringify(row)}\n`)
  }
  return cutOnError(call, lines(), JSON_TYPE, { 'x-chunked-output': '1' })
}
