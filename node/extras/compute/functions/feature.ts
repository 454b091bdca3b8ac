import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** Scripts that answer HTTP requests on the gateway of every full node (docs/extras/functions.md). */
export const functions = defineFeature({
  name: 'functions',
  rooms: ['programs'],
  needs: ['gateway'],
  roles: ['full'],
  helpTopic: 'Programs',
  verbs: { function: () => import('./cli.ts') },
  otherNames: { 'function delete': 'function rm NAME', 'function tail': 'function logs NAME --follow' },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/functions'], maps: ['functions', 'function-parts'] },
})
