import { defineFeature } from '../../base/host/feature.ts'
import { both, EVERYBODY } from '../../base/host/member-limit.ts'

/** Asking other members over the mesh, and answering them. */
export const query = defineFeature({
  name: 'query',
  helpTopic: 'Diagnostics',
  verbs: { query: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  limits: { streams: { '/kairos/query/1.0.0': both(EVERYBODY) } },
})
