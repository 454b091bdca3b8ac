import { defineFeature } from '../../../base/host/feature.ts'

/** A part of Kubo's RPC API, mapped onto the node's own routes. */
export const kubo = defineFeature({
  name: 'kubo',
  needs: ['names', 'ipfs'],
  roles: ['full', 'light'],
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v0/'], openPaths: ['/api/v0/'] },
})
