import { defineFeature } from '../../base/host/feature.ts'

/** Checks the copies of a pin on request: every holder, in this cell and at its hosts, hashes all blocks and repairs them. */
export const verify = defineFeature({
  name: 'verify',
  roles: ['full', 'light'],
  subcommands: { pin: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/copies/'] },
})
