import { invalid } from '../../base/host/error-kinds.ts'
import { defineFeature } from '../../base/host/feature.ts'

/** Shows and starts the node's periodic work (docs/operate/operations.md, "Tasks"). */
export const tasks = defineFeature({
  name: 'tasks',
  helpTopic: 'Upkeep',
  verbLabels: { task: { alias: 'tasks' } },
  verbs: { task: () => import('./cli.ts') },
  errors: { E_TASK_UNKNOWN: invalid('The node runs no task of that name.', 404) },
  routes: () => import('./routes.ts'),
  early: () => import('./checks.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/tasks'] },
})
