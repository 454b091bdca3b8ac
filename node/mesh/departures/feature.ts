import { defineFeature } from '../../base/host/feature.ts'
import type { DepartureGuard } from '../cell/index.ts'

/** Asks every feature what would be lost with a node, and has that handed in, before the cell lets the node go. */
export const departures = defineFeature<DepartureGuard>({
  name: 'departures',
  peerRoutes: () => import('./peer-routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: [] },
})
