import { defineFeature } from '../../../base/host/feature.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'

/** Finds names, files, glyphs and journal events by their words and their meaning (docs/extras/search.md). */
export const search = defineFeature({
  name: 'search',
  needs: ['models', 'folders'],
  roles: ['full', 'light'],
  helpTopic: 'Content',
  verbs: { search: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  service: () => import('./service.ts'),
  // A node that has an index must keep erasing what is unpinned.
  onDemand: { paths: ['/api/v1/search'], isNeeded: (node) => hasStoredState(node, 'search') },
})
