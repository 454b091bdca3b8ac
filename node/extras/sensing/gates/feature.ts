import { defineFeature } from '../../../base/host/feature.ts'
import type { PolicyGates } from '../../state/tokens/index.ts'

/** Lets programs run only while the chain signs a phase lock (docs/extras/gates.md). */
export const gates = defineFeature<PolicyGates>({
  name: 'gates',
  roles: ['full', 'light'],
  events: ['gate'],
  commands: () => import('./commands.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: [] },
})
