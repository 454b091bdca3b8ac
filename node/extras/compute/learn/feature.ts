import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** The store has this key once the node knows a plan or a data set. */
export const USED_KEY = 'used'

/** Operators train one model together without showing each other their data. */
export const learn = defineFeature({
  name: 'learn',
  needs: ['models'],
  secretStores: ['learn'],
  roles: ['full'],
  helpTopic: 'Models',
  verbs: { data: () => import('./cli-data.ts'), learn: () => import('./cli.ts') },
  subcommands: { model: () => import('./cli-predict.ts') },
  errors: ERRORS,
  config: () => import('./config.ts'),
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  commands: () => import('./commands.ts'),
  queries: { learn: { need: ['learn.read'], columns: [['RUNNING', 0, (row) => row.at('running').text()]] } },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/learn/', '/api/v1/data/'], isNeeded: (node) => node.store('learn').has(USED_KEY) },
  limits: { actions: { 'learn.read': { isAlsoLocal: true } } },
})
