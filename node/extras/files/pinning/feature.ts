import { defineFeature } from '../../../base/host/feature.ts'

/** The IPFS Pinning Service API, which `ipfs pin remote` speaks. */
export const pinning = defineFeature({
  name: 'pinning',
  needs: ['ipfs'],
  roles: ['full'],
  routes: () => import('./routes.ts'),
  commands: () => import('./commands.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/pinning/'], openPaths: ['/pinning/'] },
})
