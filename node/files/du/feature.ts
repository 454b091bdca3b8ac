import { defineFeature } from '../../base/host/feature.ts'

/** Says what takes the room in this node's block store, and what dropping each thing would free. */
export const du = defineFeature({
  name: 'du',
  roles: ['full', 'light'],
  helpTopic: 'Content',
  verbs: { du: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/du$'] },
})
