import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** The mesh in a browser: the page at `/`, who is signed in there, and the pages for phones and links on the public port. */
export const page = defineFeature({
  name: 'page',
  needs: ['folder-home'],
  secretStores: ['page'],
  helpTopic: 'Node',
  verbs: { ui: () => import('./cli.ts') },
  otherNames: { webui: 'ui', dashboard: 'ui' },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  publicPaths: {
    '/': async () => (await import('./files.ts')).phoneFile,
    '/s/': async (node) => (await import('./links.ts')).create(node),
  },
  service: () => import('./service.ts'),
})
