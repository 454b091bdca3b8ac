import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { nothing } from '../../../base/http/shapes.ts'

// These routes do nothing but carry calls to other routes, each of which is authorised by itself. Their handlers ask for
// the token, so that a token needs no action for them and the page's cookie never counts.

const result = z.looseObject({ data: z.unknown().optional(), errors: z.array(z.unknown()).optional() })
const text = z.string().exactOptional()
const value = z.unknown().optional()

export const openRpc = defineRoute({
  method: 'GET',
  path: '/api/v1/ws',
  policy: 'none',
  summary: 'Opens a WebSocket for JSON-RPC 2.0. The first message must carry a token.',
  params: nothing,
  answers: { upgrade: 'websocket' },
})

export const queryGraphql = defineRoute({
  method: 'GET',
  path: '/api/v1/graphql',
  policy: 'none',
  summary: 'Runs a GraphQL query. The Authorization header must carry a token.',
  params: z.object({ query: text, operationName: text, variables: text, extensions: text }),
  answers: { document: result },
})

export const postGraphql = defineRoute({
  method: 'POST',
  path: '/api/v1/graphql',
  policy: 'none',
  summary: 'Runs a GraphQL query or mutation. The Authorization header must carry a token.',
  // graphql-http checks the types, and answers as its specification requires.
  params: z.object({ query: value, operationName: value, variables: value, extensions: value }),
  answers: { document: result },
})

export const openGraphql = defineRoute({
  method: 'GET',
  path: '/api/v1/graphql/ws',
  policy: 'none',
  summary: 'Opens a WebSocket for the protocol graphql-transport-ws. Its connection_init must carry a token.',
  params: nothing,
  answers: { upgrade: 'websocket' },
})
