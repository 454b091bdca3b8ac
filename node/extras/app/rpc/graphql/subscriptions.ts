import { GraphQLError, type GraphQLSchema } from 'graphql'
import { CloseCode, makeServer, type ServerOptions } from 'graphql-ws'
import type { WebSocket } from 'ws'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { bearerOf, type Caller } from '../../../../base/http/caller.ts'
import type { Backend } from '../calls.ts'
import { MAX_OPEN_STREAMS } from '../limits.ts'
import type { Link } from '../link.ts'
import type { Lobby } from '../lobby.ts'
import { closeReason, type OpenWebSocket } from '../web-sockets.ts'
import type { Documents } from './documents.ts'
import { createOperation, graphqlError } from './schema.ts'

interface Parts {
  backend: Backend
  lobby: Lobby
  schema: GraphQLSchema
  documents: Documents
}

interface Connection {
  link: Link
  webSocket: WebSocket
  closed: AbortController
  caller?: Caller
  /** The messages that are still being handled. An operation counts until its handler has finished, even if it is cancelled. */
  running: number
}

/** Serves the protocol graphql-transport-ws, which carries queries and mutations as well as subscriptions. */
export function createSubscriptions(parts: Parts): OpenWebSocket {
  const server = makeServer(optionsOf(parts))
  return (link, webSocket) => {
    const connection: Connection = { link, webSocket, closed: new AbortController(), running: 0 }
    let handle: ((text: string) => Promise<void>) | undefined
    parts.lobby.enter(link)
    const onClosed = server.opened(
      {
        protocol: webSocket.protocol,
        async send(text) {
          while (link.isCongested) await link.drained()
          link.send(text)
        },
        close: (code, reason = '') => webSocket.close(code, closeReason(reason)),
        onMessage: (handler) => void (handle = handler),
      },
      connection,
    )
    link.socket.once('close', () => {
      connection.closed.abort(new CodedError('E_CLIENT_GONE', 'the client has hung up'))
      onClosed().catch(() => undefined)
    })
    return {
      finish: (reason) => link.close(reason),
      receive(text) {
        if (webSocket.readyState !== webSocket.OPEN) return
        connection.running++
        handle?.(text)
          .catch(() => webSocket.close(CloseCode.BadRequest, 'the message could not be handled'))
          .finally(() => connection.running--)
      },
    }
  }
}

function optionsOf(parts: Parts): ServerOptions<Record<string, unknown>, Connection> {
  const { schema, documents } = parts
  return {
    // The lobby has the timeout.
    connectionInitWaitTimeout: 0,
    onConnect: ({ extra, connectionParams = {} }) => admit(parts, extra, connectionParams),
    onSubscribe({ extra: { caller, closed, running } }, _id, { query, operationName, variables }) {
      if (running > MAX_OPEN_STREAMS) {
        const message = `a connection may have at most ${MAX_OPEN_STREAMS} open operations`
        return [graphqlError(new CodedError('E_CONNECTION_LIMIT', message))]
      }
      const document = documents.read(query)
      if (!('kind' in document)) return document
      const contextValue = createOperation(caller!, closed.signal)
      return { schema, document, operationName, variableValues: variables, contextValue }
    },
    // graphql-ws wraps the error of a stream, which would hide its code.
    onError: (_context, _id, _payload, errors) =>
      errors.map((error) => (error.cause instanceof GraphQLError ? error.cause : error).toJSON()),
  }
}

async function admit({ backend, lobby }: Parts, connection: Connection, params: Record<string, unknown>) {
  const { link, webSocket, closed } = connection
  const refuse = (error: unknown): void =>
    webSocket.close(CloseCode.Forbidden, closeReason(`${codeOf(error)}: ${messageOf(error)}`))
  const header = params['authorization'] ?? params['Authorization']
  const token = params['token'] ?? (typeof header === 'string' ? bearerOf(header) : undefined)
  try {
    const caller = await backend.api.authenticate(typeof token === 'string' ? token : '')
    const { ended } = caller
    ended?.throwIfAborted()
    const onEnded = (): void => {
      refuse(ended!.reason)
      closed.abort(ended!.reason)
      lobby.enter(link)
    }
    ended?.addEventListener('abort', onEnded, { signal: closed.signal })
    connection.caller = caller
    lobby.leave(link)
    return true
  } catch (error) {
    refuse(error)
    return false
  }
}
