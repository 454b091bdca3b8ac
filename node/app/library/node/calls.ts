// The routes of a node in this process, with the owner's rights.
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import type { Client } from '../../../base/cli/client.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { methodsOf } from '../../../base/http/methods.ts'
import type { Route } from '../../../base/http/route.ts'
import type { Content, TypedBytes } from '../../../base/http/serve.ts'
import { callMethod } from '../../../extras/app/rpc/calls.ts'
import { withEncodedBody } from '../../../extras/app/rpc/client/call.ts'
import { meshOf } from '../../../extras/app/rpc/client/mesh.ts'
import type { Methods } from '../../../extras/app/rpc/client/methods.ts'
import { collect, streamOf, unpack, type AnswerKind } from '../../../extras/app/rpc/client/stream.ts'
import type { CallOptions } from '../../../extras/app/rpc/client/types.ts'
import { describeMethods } from '../../../extras/app/rpc/describe.ts'

export type Local = Pick<NodeContext, 'api' | 'events'>

/** A program gets and gives what a connection would carry, and so never shares an object with the node. */
export function copyOf<T>(value: T): T {
  return value === undefined ? value : JSON.parse(JSON.stringify(value))
}

/** Returns a client like that of the command line, so that the library can use what the verbs use. */
export function createLocalClient({ api }: Local, { signal }: CallOptions = {}): Client {
  const call = (route: unknown, params: unknown = {}, upload?: TypedBytes): Promise<Content> =>
    api.call(route as Route, copyOf(params) as never, {
      caller: OWNER,
      ...(signal && { signal }),
      ...(upload && { upload }),
    })
  async function* read(answer: Promise<Content>): AsyncGenerator<never> {
    const content = await answer
    if ('document' in content) return yield copyOf(content.document) as never
    if ('rows' in content) for await (const row of content.rows) yield copyOf(row) as never
    else for await (const chunk of content.chunks) yield new Uint8Array(chunk) as never
    // A handler may just return when it is interrupted, and a part must not pass for the whole.
    for (const one of [signal, api.stopping]) one?.throwIfAborted()
  }
  const rows = (route: unknown, params?: unknown): AsyncIterable<never> => ({
    [Symbol.asyncIterator]: () => read(call(route, params)),
  })
  return {
    url: async () => api.url(),
    ask: async (route, params) => copyOf(((await call(route, params)) as { document: never }).document),
    rows,
    bytes: rows,
    async *upload(route, params, { type, chunks }) {
      yield* read(
        call(route, params, {
          type,
          chunks: (async function* () {
            yield* chunks
          })(),
        }),
      )
    },
  }
}

/** Returns the methods of `kairos-mesh/client`, without a connection. */
export async function loadMethods(local: Local): Promise<Methods> {
  const methods = methodsOf(await local.api.routes())
  const call = (name: string, params: object = {}, options: CallOptions = {}) => {
    const method = methods.get(name)!
    const stop = new AbortController()
    const controller = { signal: anySignal([stop.signal, ...(options.signal ? [options.signal] : [])]) }
    let kind: AnswerKind = 'document'
    async function* values(): AsyncGenerator<unknown, void> {
      controller.signal.throwIfAborted()
      const given = copyOf(method.isUpload ? withEncodedBody(params) : params)
      const answer = await callMethod(local, method, { ...given }, { caller: OWNER, controller })
      if ('document' in answer) return yield copyOf(answer.document)
      for await (const item of answer.items) {
        kind = 'rows' in item ? 'rows' : 'bytes'
        yield* unpack(copyOf(item))
      }
    }
    return method.kind === 'document' ? collect(values(), () => kind) : streamOf(values(), () => kind, stop)
  }
  return meshOf(describeMethods(methods, OWNER, false).methods, call)
}
