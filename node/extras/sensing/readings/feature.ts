import { defineFeature, type Feature } from '../../../base/host/feature.ts'
import { READERS } from '../../../base/host/query-topic.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import { ERRORS } from './errors.ts'
import type { Readings } from './types.ts'

/** The kept readings of signals: each site's backlog, and the signed Parquet files that its cell holds. */
export const readings: Feature<Readings> = defineFeature<Readings>({
  name: 'readings',
  needs: ['names'],
  roles: ['full', 'light'],
  subcommands: { signal: () => import('./cli.ts') },
  routes: () => import('./read-routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  errors: ERRORS,
  queries: {
    readings: {
      openTo: READERS,
      need: ['readings.read'],
      columns: [
        ['SIGNAL', 24, (row) => row.at('signal').text()],
        ['SITE', 52, (row) => row.at('site').text()],
        ['ROOT', 0, (row) => row.at('root').text()],
      ],
    },
    backlog: {
      need: ['readings.read', 'signal.keep'],
      columns: [
        ['SIGNAL', 24, (row) => row.at('signal').text()],
        ['READINGS', 10, (row) => row.at('readings').text()],
        ['PROBLEM', 0, (row) => row.at('problem').text()],
      ],
    },
  },
  departure: {
    mayHold: { what: 'readings that it has not handed in', need: ['signal.keep'] },
    handIn: async (node, going) => node.ifRunning(readings)?.handInAll(going) ?? [],
  },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/readings'], maps: ['readings'], isNeeded: (node) => hasStoredState(node, 'readings') },
  limits: {
    // A member fetches whole segments, so it cannot be limited to some series.
    actions: { 'readings.read': { takesPrefix: true, onlyForTokens: /\// }, 'signal.keep': { takesPrefix: true } },
  },
  comparePast: async (...given) => (await import('./past/cli.ts')).askPast(...given),
})
