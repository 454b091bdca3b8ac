import { defineFeature } from '../../../base/host/feature.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import { ERRORS } from './errors.ts'
import type { Channels } from './types.ts'

/** Named destinations for messages, such as a webhook or a chat room. */
export const channels = defineFeature<Channels>({
  name: 'channels',
  roles: ['full', 'light', 'witness'],
  helpTopic: 'Diagnostics',
  verbs: { channel: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  commands: () => import('./commands.ts'),
  queries: {
    push: { need: ['folder.sync', 'alert.read'], columns: [['BROWSERS', 0, (row) => row.at('browsers').text()]] },
  },
  rescue: () => import('./rescue.ts'),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/channels'],
    maps: ['channels', 'push'],
    isNeeded: async (node) => (await hasStoredState(node, 'channels')) || hasStoredState(node, 'push'),
  },
})
