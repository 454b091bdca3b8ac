import { defineFeature } from '../../../base/host/feature.ts'

/** Tells `kairos doctor` and the page what would be lost if this machine died now. */
export const risks = defineFeature({
  name: 'risks',
  roles: ['full', 'light', 'witness'],
  service: () => import('./service.ts'),
})
