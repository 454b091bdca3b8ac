import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** What content is called in a cell, and which version of it is the newest. */
export const names = defineFeature({
  name: 'names',
  helpTopic: 'Content',
  verbLabels: { state: { topic: 'Node' } },
  verbs: { name: () => import('./cli.ts'), state: () => import('./cli-state.ts') },
  otherNames: {
    'name rename': 'name mv NAME NEW',
    'name log': 'name history NAME',
    'name resolve': 'name get NAME',
    'routing get': 'name record /ipns/… -o FILE',
    'routing put': 'name import /ipns/… NAME --record FILE',
  },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  routePaths: ['/api/v1/names'],
  commands: () => import('./all-commands.ts'),
  events: ['name'],
  eventRights: { name: { action: 'name.read', resource: 'name' } },
  queries: QUERIES,
  peerRoutes: () => import('./peer-routes.ts'),
  shared: async (node) => (await import('./sharing.ts')).listShared(node),
  offered: async ({ cellState }, cell) => (await import('./sharing.ts')).listOffered(cellState!.tree, cell),
  dht: { ipns: async () => (await import('./ipns/record.ts')).ipnsRecords },
  service: () => import('./service.ts'),
  limits: {
    actions: { 'name.read': {}, 'name.set': { takesPrefix: true } },
  },
})
