import { paceTopic } from '../../../protocols/pace/topic.ts'
import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** The epochs that validators of all operators agree on. */
export const chain = defineFeature({
  name: 'chain',
  verbs: {
    epoch: () => import('./epochs/cli-epoch.ts'),
    validator: () => import('./cli-validators.ts'),
    chain: () => import('./recovery/cli.ts'),
  },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  commands: () => import('./commands.ts'),
  events: ['epoch', 'equivocation', 'motion'],
  eventRights: {
    epoch: { action: 'chain.read' },
    equivocation: { action: 'chain.read' },
    motion: { action: 'chain.read' },
  },
  queries: QUERIES,
  manualGossip: (meshId) => [paceTopic(meshId)],
  early: () => import('./pace-gossip.ts'),
  service: () => import('./handlers.ts'),
})
