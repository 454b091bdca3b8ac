import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import type { Models } from './types.ts'

/** A registry of models on names and pins, and inference across a cell. */
export const models = defineFeature<Models>({
  name: 'models',
  roles: ['full', 'light'],
  helpTopic: 'Models',
  verbs: { model: () => import('./cli.ts') },
  subcommands: { glyph: () => import('./cli-speak.ts') },
  errors: ERRORS,
  config: () => import('./config.ts'),
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  queries: {
    models: {
      need: ['model.use', 'model.read'],
      columns: [
        ['MODEL', 32, (row) => row.at('name').text()],
        ['STATE', 0, (row) => row.at('state').text(), ['loading', 'loaded', 'failing']],
      ],
    },
  },
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/models/', '/v1/'],
    openPaths: ['/v1/'],
    isNeeded: async (node) => (await node.store('models').get('has-files')) !== undefined,
  },
  limits: { actions: { 'model.read': {}, 'model.use': { takesPrefix: true } } },
})
