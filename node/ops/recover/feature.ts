import { defineFeature } from '../../base/host/feature.ts'

/** Finds the way out of an accident of members or the chain (docs/operate/recovery.md). The verb is `app/start/cli-recover.ts`. */
export const recover = defineFeature({
  name: 'recover',
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/recovery'] },
})
