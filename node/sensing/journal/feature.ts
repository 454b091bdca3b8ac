import { defineFeature } from '../../base/host/feature.ts'
import { EVERYBODY } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** A node's ordered, tamper-evident log of what happened. */
export const journal = defineFeature({
  name: 'journal',
  rooms: ['journal'],
  helpTopic: 'Journal',
  verbs: {
    journal: () => import('./cli/cli-journal.ts'),
    memory: () => import('./cli/cli-memory.ts'),
  },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  queries: QUERIES,
  service: () => import('./service.ts'),
  limits: {
    actions: { 'journal.read': { isAlsoLocal: true } },
    streams: { '/kairos/journal/1.0.0': { from: ['journal.read'], to: EVERYBODY } },
  },
})
