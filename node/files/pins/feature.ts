import { defineFeature } from '../../base/host/feature.ts'
import { QUERIES } from './queries.ts'

/** What a cell keeps: the agreed pinset, and the copies that are observed. */
export const pins = defineFeature({
  name: 'pins',
  verbs: { pin: () => import('./cli/cli.ts'), state: () => import('./cli/cli-state.ts') },
  otherNames: {
    status: 'pin status CID',
    recover: 'pin recover',
    pinset: 'pin ls',
    allocations: 'pin ls',
  },
  routes: () => import('./routes.ts'),
  commands: () => import('./commands.ts'),
  actions: ['pin.outside'],
  events: ['pin'],
  eventRights: { pin: { action: 'pin.read' } },
  queries: QUERIES,
  service: () => import('./handlers.ts'),
})
