import { refused } from '../../base/host/error-kinds.ts'
import { defineFeature } from '../../base/host/feature.ts'
import { hasStoredState } from '../../base/host/stored-state.ts'

/** Reminds a person to practise, at a time of day in their own time zone (docs/practice.md). */
export const reminders = defineFeature({
  name: 'reminders',
  roles: ['full', 'light'],
  verbs: { practice: () => import('./cli.ts') },
  errors: { E_NO_REMINDER: refused('There is no reminder with this id.', 404) },
  events: ['reminder'],
  eventRights: { reminder: { action: 'practice.read' } },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/reminders'], isNeeded: (node) => hasStoredState(node, 'reminders') },
})
