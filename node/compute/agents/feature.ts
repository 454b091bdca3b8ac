import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** Named programs with a mailbox and durable state, and groups of them (docs/features/agents.md). */
export const agents = defineFeature({
  name: 'agents',
  roles: ['full'],
  verbs: { agent: () => import('./cli.ts'), collective: () => import('./cli-collective.ts') },
  otherNames: { 'agent delete': 'agent rm NAME', 'agent suspend': 'agent pause NAME' },
  errors: ERRORS,
  actions: ['fetch'],
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  queries: {
    agents: {
      columns: [
        ['OWNED', 8, (row) => row.at('owned').text()],
        ['AWAKE', 0, (row) => row.at('awake').text()],
      ],
    },
  },
  service: () => import('./service.ts'),
  onStolen: async (node): Promise<void> => (await import('./store.ts')).protectVault(node),
  onDemand: { paths: ['/api/v1/agents', '/api/v1/collectives'], maps: ['agents', 'collectives', 'agent-code'] },
})
