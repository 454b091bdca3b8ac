import { defineFeature } from '../../base/host/feature.ts'
import { both, EVERYBODY } from '../../base/host/member-limit.ts'
import { errors } from './errors.ts'
import type { MeshClock } from './mesh/mesh-clock.ts'

/** Keeps mesh time, and guards against jumps of the machine's clock (docs/features/time.md). Every node runs it. */
export const clock = defineFeature<MeshClock>({
  name: 'time',
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  errors,
  early: () => import('./service.ts'),
  limits: { streams: { '/kairos/time/1.0.0': both(EVERYBODY) } },
})
