import { invalid, unhealthy } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'
import { MEMBERS } from '../../../base/host/query-topic.ts'
import type { Stability } from './types.ts'

/** Says whether the mesh is stable, and whether a node can be stopped safely (docs/extras/upkeep.md). */
export const stable = defineFeature<Stability>({
  name: 'maintenance',
  needs: ['watch'],
  helpTopic: 'Upkeep',
  verbs: { stable: () => import('./cli.ts') },
  otherNames: { 'ok-to-stop': 'stable --without NODE' },
  errors: {
    E_NOT_STABLE: unhealthy('The mesh is not stable, or it would not survive the stop of the node.'),
    E_STABLE_FILE: invalid('The file is not a proof of stability, or its statements do not verify.'),
  },
  queries: {
    stable: {
      openTo: MEMBERS,
      need: ['status.read'],
      columns: [
        ['CELL', 12, (row) => row.at('cell').text()],
        ['STABLE', 0, (row) => row.at('isStable').flag('yes', 'no')],
      ],
    },
  },
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/stable'],
    // A node that restarts under a lease ends that lease itself.
    isNeeded: async ({ cellState, membership }) =>
      cellState !== undefined && (await import('./lease.ts')).hasStopLease(cellState.tree, membership.self.peerId, 0),
  },
})
