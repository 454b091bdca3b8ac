import { clocksTopic } from '../../../protocols/clocks/topic.ts'
import { defineFeature } from '../../base/host/feature.ts'
import { EVERYBODY, SIGNAL_WRITERS } from '../../base/host/member-limit.ts'
import type { Clocks } from './types.ts'

/** The T_sync of the machines' clocks, which every mesh has (docs/features/clocks.md). */
export const clocks = defineFeature<Clocks>({
  name: 'clocks',
  needs: ['time', 'chain'],
  events: ['clocks'],
  eventRights: { clocks: { action: 'coherence.read' } },
  manualGossip: (meshId) => [clocksTopic(meshId)],
  early: () => import('./service.ts'),
  limits: { gossip: { '/kairos/clocks/1/': { hear: EVERYBODY, publish: SIGNAL_WRITERS } } },
})
