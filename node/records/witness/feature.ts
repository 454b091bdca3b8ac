import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** Cosigns the checkpoints of other logs, after checking that the logs have only grown. */
export const witness = defineFeature({
  name: 'witness',
  needs: ['journal'],
  roles: ['full', 'witness'],
  helpTopic: 'Journal',
  verbs: { witness: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  events: ['log'],
  eventRights: { log: { action: 'journal.read' } },
  service: () => import('./service.ts'),
})
