import { paceTopic } from '../../../protocols/pace/topic.ts'
import { defineFeature } from '../../base/host/feature.ts'
import { both, EVERYBODY, NOBODY, served, SIGNAL_WRITERS } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** The epochs that validators of all operators agree on. */
export const chain = defineFeature({
  name: 'chain',
  rooms: ['chain'],
  needs: ['time'],
  helpTopic: 'Chain',
  verbLabels: { validator: { alias: 'validators' } },
  verbs: {
    epoch: () => import('./epochs/cli-epoch.ts'),
    validator: () => import('./cli-validators.ts'),
    chain: () => import('./recovery/cli.ts'),
  },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  routePaths: ['/api/v1/chain/', '/api/v1/epochs', '/api/v1/motions', '/api/v1/validators'],
  commands: () => import('./commands.ts'),
  events: ['epoch', 'equivocation', 'motion'],
  eventRights: {
    epoch: { action: 'chain.read' },
    equivocation: { action: 'chain.read' },
    motion: { action: 'chain.read' },
  },
  queries: QUERIES,
  peerRoutes: () => import('./peer-routes.ts'),
  manualGossip: (meshId) => [paceTopic(meshId)],
  early: () => import('./pace-gossip.ts'),
  service: () => import('./handlers.ts'),
  limits: {
    actions: { 'chain.read': { isAlsoLocal: true } },
    streams: {
      // Every member follows the chain, which tells it of revocations.
      '/kairos/sync/1.0.0': both(EVERYBODY),
      '/kairos/sync/1.1.0': both(EVERYBODY),
      '/kairos/sync/1.2.0': both(EVERYBODY),
      '/kairos/sync/1.3.0': both(EVERYBODY),
      '/kairos/recovery/1.0.0': both(EVERYBODY),
      '/kairos/inclusion/1.0.0': served(EVERYBODY),
      '/kairos/bft/1.0.0': both(NOBODY, 'full nodes'),
    },
    gossip: {
      // Only a site may ask for epochs. It could start them by changing its signal anyway.
      '/kairos/pace/1/': { hear: EVERYBODY, publish: SIGNAL_WRITERS },
    },
  },
})
