import { invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_RPC_REQUEST: invalid('The message is not a valid JSON-RPC 2.0 request.'),
  E_CONNECTION_LIMIT: refused('A connection has too many open streams, or the node has too many connections.'),
  E_GRAPHQL_LIMIT: invalid('A GraphQL document or its answer exceeds a limit; the message names it.'),
}
