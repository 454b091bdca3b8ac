import { defineFeature } from '../host/feature.ts'
import { errors } from './errors.ts'

/** Shows whether the node trusts the machine's clock, and lets the operator confirm or undo a jump. */
export const clock = defineFeature({
  name: 'clock',
  verbs: { clock: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  errors,
  service: () => import('./service.ts'),
})
