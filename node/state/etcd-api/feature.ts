import { defineFeature } from '../../base/host/feature.ts'

/** Serves the keys of the cell in etcd's gRPC protocol (docs/etcd.md). The first HTTP/2 connection loads it. */
export const etcd = defineFeature({
  name: 'etcd',
  roles: ['full', 'light'],
  service: () => import('./service.ts'),
  onDemand: { paths: [] },
  takesOver: 'http2',
})
