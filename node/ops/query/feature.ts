import { defineFeature } from '../../base/host/feature.ts'
import { both, EVERYBODY } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** Asking other members over the mesh, and answering them. */
export const query = defineFeature({
  name: 'query',
  helpTopic: 'Diagnostics',
  verbs: { query: () => import('./cli.ts') },
  errors: ERRORS,
  queries: QUERIES,
  routes: () => import('./routes.ts'),
  routePaths: ['/api/v1/query'],
  service: () => import('./service.ts'),
  limits: { streams: { '/kairos/query/1.0.0': both(EVERYBODY) } },
})
