import { defineFeature } from '../../../base/host/feature.ts'
import { NOBODY } from '../../../base/host/member-limit.ts'

/** Recommends how many light nodes should serve a cell's requests (docs/extras/upkeep.md). */
export const scale = defineFeature({
  name: 'scale',
  roles: ['full', 'light'],
  config: () => import('./config.ts'),
  queries: { requests: { need: NOBODY, columns: [['REQUESTS', 0, (row) => row.at('total').text()]] } },
  service: () => import('./service.ts'),
  onDemand: { paths: [], isNeeded: (_node, config) => config.requests_per_node !== undefined },
})
