import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** Named programs with a mailbox and durable state, and groups of them (docs/extras/agents.md). */
export const agents = defineFeature({
  name: 'agents',
  rooms: ['programs'],
  needs: ['tokens', 'kv', 'topics'],
  roles: ['full'],
  helpTopic: 'Programs',
  verbs: { agent: () => import('./cli/cli.ts'), collective: () => import('./cli/cli-collective.ts') },
  otherNames: { 'agent delete': 'agent rm NAME', 'agent suspend': 'agent pause NAME' },
  errors: ERRORS,
  actions: ['fetch'],
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  queries: {
    agents: {
      need: ['agent.read'],
      columns: [
        ['OWNED', 8, (row) => row.at('owned').text(), 'number'],
        ['AWAKE', 0, (row) => row.at('awake').text(), 'number'],
      ],
    },
  },
  service: () => import('./service.ts'),
  onStolen: async (node): Promise<void> => (await import('./store.ts')).protectVault(node),
  onDemand: { paths: ['/api/v1/agents', '/api/v1/collectives'], maps: ['agents', 'collectives', 'agent-code'] },
  limits: { actions: { 'agent.read': { isAlsoLocal: true } } },
})
