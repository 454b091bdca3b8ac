import { defineFeature } from '../../../base/host/feature.ts'

/** Serves kept readings over Prometheus's remote read (docs/extras/dashboards.md). */
export const remoteRead = defineFeature({
  name: 'remote-read',
  needs: ['readings'],
  roles: ['full', 'light'],
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/prometheus'] },
})
