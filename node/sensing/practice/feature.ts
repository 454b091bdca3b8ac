import { defineFeature } from '../../base/host/feature.ts'
import { QUERIES } from './queries.ts'

/** People who practise at the same time, and want others of the mesh to see how it goes. */
export const practice = defineFeature({
  name: 'practice',
  routes: () => import('./routes.ts'),
  queries: QUERIES,
  service: () => import('./service.ts'),
})
