import { defineFeature } from '../../../base/host/feature.ts'

/** Health and metrics for programs that watch the node, on a port of their own. */
export const monitoring = defineFeature({
  name: 'monitoring',
  config: () => import('./config.ts'),
  service: () => import('./service.ts'),
})
