import { defineFeature } from '../../base/host/feature.ts'
import type { SharedContent } from './types.ts'

/** Decides which blocks other cells, limited members and tokens may read (docs/internals/shared-content.md). */
export const sharedContent = defineFeature<SharedContent>({
  name: 'shared-content',
  roles: ['full', 'light'],
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  service: () => import('./service.ts'),
  shared: async (node) => (await import('./list.ts')).listSharedContent(node),
  offered: async (node, cell) => (await import('./list.ts')).listOffered(node, cell),
  onDemand: { paths: ['/api/v1/shared-pins$'] },
})
