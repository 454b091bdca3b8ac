import { defineFeature } from '../../../base/host/feature.ts'
import type { SlotRollups } from '../../../sensing/signals/index.ts'

/** Summarises past coherence and signals by the minute and by the hour (docs/extras/upkeep.md). */
export const rollups = defineFeature<SlotRollups>({
  name: 'rollups',
  helpTopic: 'Upkeep',
  verbLabels: { rollup: { alias: 'rollups' } },
  verbs: { rollup: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/rollups'],
    isNeeded: ({ config }) => config.signal.source !== 'none' && config.memory.coherence_history,
  },
})
