import { defineFeature } from '../../base/host/feature.ts'

/** Asking other members over the mesh, and answering them. */
export const query = defineFeature({
  name: 'query',
  verbs: { query: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
})
