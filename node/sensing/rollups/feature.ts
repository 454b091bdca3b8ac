import { defineFeature } from '../../base/host/feature.ts'

export interface SlotRollups {
  /** Adds a slot of one of this node's signals. */
  take(
    signal: string,
    timeMs: number,
    slot: { re: number; im: number; value: number; least?: number; greatest?: number },
  ): void
}

/** Summarises past coherence and signals by the minute and by the hour (docs/operate/upkeep.md). */
export const rollups = defineFeature<SlotRollups>({
  name: 'rollups',
  helpTopic: 'Upkeep',
  verbs: { rollup: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/rollups'],
    isNeeded: ({ config }) => config.signal.source !== 'none' && config.memory.coherence_history,
  },
})
