import { defineFeature } from '../host/feature.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** What a node says happened, in order, so that it cannot be changed afterwards. */
export const journal = defineFeature({
  name: 'journal',
  verbs: {
    journal: () => import('./cli-journal.ts'),
    memory: () => import('./cli-memory.ts'),
  },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  queries: QUERIES,
  service: () => import('./service.ts'),
})
