import { createHandler } from 'graphql-http'
import { text } from '../../../../base/http/answer.ts'
import type { Caller } from '../../../../base/http/caller.ts'
import { Reply } from '../../../../base/http/reply.ts'
import { JSON_TYPE } from '../../../../base/http/route.ts'
import type { Call } from '../../../../base/http/serve.ts'
import type { Backend } from '../calls.ts'
import type { Lobby } from '../lobby.ts'
import type { OpenWebSocket } from '../web-sockets.ts'
import { Documents } from './documents.ts'
import { createOperation, createSchema, type Operation } from './schema.ts'
import { createSubscriptions } from './subscriptions.ts'

export interface Graphql {
  /** Answers a request as the specification "GraphQL over HTTP" says. */
  answer(method: string, call: Pick<Call, 'params' | 'header' | 'signal'>, caller: Caller): Promise<Reply>
  open: OpenWebSocket
}

export function createGraphql(backend: Backend, lobby: Lobby): Graphql {
  const schema = createSchema(backend)
  const documents = new Documents(schema)
  const handle = createHandler<undefined, Operation, Operation>({
    onSubscribe({ context }, { query, operationName, variables }) {
      const document = documents.read(query)
      if (!('kind' in document)) return document
      return { schema, document, operationName, variableValues: variables, contextValue: context }
    },
  })
  return {
    open: createSubscriptions({ backend, lobby, schema, documents }),
    async answer(method, { params, header, signal }, caller) {
      const [body, { status, headers }] = await handle({
        method,
        url: method === 'GET' ? `?${new URLSearchParams(params as Record<string, string>)}` : '',
        headers: { accept: header('accept'), 'content-type': header('content-type') },
        body: params,
        raw: undefined,
        context: createOperation(caller, signal),
      })
      return new Reply(status, { ...text('', JSON_TYPE).headers, ...headers }, body ?? '')
    },
  }
}
