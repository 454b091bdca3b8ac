import { defineFeature } from '../../../base/host/feature.ts'

/** The REST API of IPFS Cluster on a port of its own, mapped onto the node's own routes. */
export const cluster = defineFeature({
  name: 'cluster',
  roles: ['full'],
  config: () => import('./config.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: [], isNeeded: (_, config) => config.port !== undefined },
})
