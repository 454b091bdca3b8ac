import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** Offers the routes of the API as JSON-RPC, GraphQL and MCP (docs/extras/programs.md). */
export const rpc = defineFeature({
  name: 'rpc',
  helpTopic: 'Programs',
  verbs: { mcp: () => import('./cli-mcp.ts') },
  routes: () => import('./routes.ts'),
  errors: ERRORS,
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/ws', '/api/v1/graphql'], openPaths: ['/api/v1/ws', '/api/v1/graphql'] },
  takesOver: 'lines',
})
