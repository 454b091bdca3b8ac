import type { Loss } from '../../../base/host/departure.ts'
import { defineFeature, type Feature } from '../../../base/host/feature.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import { ERRORS } from './errors.ts'

export interface Trusteeship {
  /** Names the open tallies, which cannot be closed without this node's share of their keys. */
  listLosses(): Loss[]
}

/** Sums of counters whose single contributions nobody can read. */
export const tally: Feature<Trusteeship> = defineFeature<Trusteeship>({
  name: 'tally',
  secretStores: ['tally'],
  roles: ['full', 'light'],
  helpTopic: 'Models',
  verbs: { tally: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  queries: { tally: { need: ['tally.add'], columns: [['OPEN', 0, (row) => row.at('open').text()]] } },
  departure: {
    mayHold: { what: 'keys of open tallies', roles: ['full'] },
    // Any operator can open a tally that lasts for weeks, and that must not hold up a replacement.
    handIn: async (node, { ifStays }) => (ifStays && node.ifRunning(tally)?.listLosses()) ?? [],
  },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/tally/'], isNeeded: (node) => hasStoredState(node, 'tally') },
  limits: { actions: { 'tally.add': {} } },
})
