import { phaseTopic } from '../../../protocols/phase/constants.ts'
import { summaryTopics } from '../../../protocols/summary/topics.ts'
import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** The phase-locking value of this node's signal, and of the mesh. */
export const coherence = defineFeature({
  name: 'coherence',
  verbs: { coherence: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  events: ['coherence', 'collapse', 'signal'],
  eventRights: {
    coherence: { action: 'coherence.read' },
    collapse: { action: 'coherence.read' },
    signal: { action: 'coherence.read' },
  },
  queries: QUERIES,
  gossip: (meshId) => [phaseTopic(meshId)],
  manualGossip: (meshId, cell) => Object.values(summaryTopics(meshId, cell)),
  early: () => import('./reporting.ts'),
  service: () => import('./handlers.ts'),
})
