import { defineFeature } from '../host/feature.ts'

/** Summarises past coherence by the minute and by the hour (docs/upkeep.md). */
export const rollups = defineFeature({
  name: 'rollups',
  verbs: { rollups: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/rollups'],
    isNeeded: ({ config }) => config.signal.source !== 'none' && config.memory.coherence_history,
  },
})
