import { summaryTopics } from '../../../protocols/summary/topics.ts'
import { defineFeature } from '../../base/host/feature.ts'
import { EVERYBODY, NOBODY, served, SIGNAL_WRITERS } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** The phase-locking value of this node's signal, and of the mesh. */
export const coherence = defineFeature({
  name: 'coherence',
  rooms: ['coherence'],
  needs: ['time', 'chain', 'clocks'],
  helpTopic: 'Coherence',
  verbs: { coherence: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  routePaths: ['/api/v1/coherence', '/peer/coherence/'],
  events: ['coherence', 'collapse', 'signal'],
  eventRights: {
    coherence: { action: 'coherence.read' },
    collapse: { action: 'coherence.read' },
    signal: { action: 'coherence.read' },
  },
  queries: QUERIES,
  manualGossip: (meshId, cell) => Object.values(summaryTopics(meshId, cell)),
  early: () => import('./reports/reporting.ts'),
  service: () => import('./handlers.ts'),
  limits: {
    actions: { 'coherence.read': { isAlsoLocal: true } },
    streams: { '/kairos/phases/1.0.0': served(SIGNAL_WRITERS, 'every node of the cell') },
    gossip: {
      // Every member finds the summaries in the chain anyway.
      '/kairos/summary/1/': { hear: EVERYBODY, publish: NOBODY },
      '/kairos/cell-reports/1/': { hear: NOBODY, publish: SIGNAL_WRITERS },
      '/kairos/cell-signing/1/': { hear: NOBODY, publish: NOBODY },
    },
  },
})
