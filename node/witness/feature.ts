import { defineFeature } from '../host/feature.ts'
import { ERRORS } from './errors.ts'

/** Signs how far the logs of others have grown, once it has seen that they only grow. */
export const witness = defineFeature({
  name: 'witness',
  roles: ['full', 'witness'],
  verbs: { witness: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  events: ['log'],
  eventRights: { log: { action: 'journal.read' } },
  service: () => import('./service.ts'),
})
