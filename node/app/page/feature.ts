import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** The mesh in a browser: the page at `/`, and who is signed in there. */
export const page = defineFeature({
  name: 'page',
  secretStores: ['page'],
  verbs: { ui: () => import('./cli.ts') },
  otherNames: { webui: 'ui', dashboard: 'ui' },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
})
