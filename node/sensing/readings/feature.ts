import { defineFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ERRORS } from './errors.ts'
import type { Readings } from './types.ts'

/** The kept readings of signals: each site's backlog, and the signed Parquet files that its cell holds. */
export const readings = defineFeature<Readings>({
  name: 'readings',
  roles: ['full', 'light'],
  subcommands: { signal: () => import('./cli.ts') },
  routes: () => import('./read-routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  errors: ERRORS,
  queries: {
    readings: {
      columns: [
        ['SIGNAL', 24, (row) => row.at('signal').text()],
        ['SITE', 52, (row) => row.at('site').text()],
        ['ROOT', 0, (row) => row.at('root').text()],
      ],
    },
    backlog: {
      columns: [
        ['SIGNAL', 24, (row) => row.at('signal').text()],
        ['READINGS', 10, (row) => row.at('readings').text()],
        ['PROBLEM', 0, (row) => row.at('problem').text()],
      ],
    },
  },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/readings'], maps: ['readings'], isNeeded },
})

async function isNeeded(node: NodeContext): Promise<boolean> {
  for await (const _ of node.store('readings').keys({ limit: 1 })) return true
  return false
}
