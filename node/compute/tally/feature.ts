import { defineFeature } from '../../base/host/feature.ts'
import { hasStoredState } from '../../base/host/stored-state.ts'
import { ERRORS } from './errors.ts'

/** Sums of counters whose single contributions nobody can read. */
export const tally = defineFeature({
  name: 'tally',
  secretStores: ['tally'],
  roles: ['full', 'light'],
  helpTopic: 'Models',
  verbs: { tally: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  queries: { tally: { need: ['tally.add'], columns: [['OPEN', 0, (row) => row.at('open').text()]] } },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/tally/'], isNeeded: (node) => hasStoredState(node, 'tally') },
  limits: { actions: { 'tally.add': {} } },
})
