import { defineFeature } from '../../../base/host/feature.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import type { Alerts } from './types.ts'

/** Watches the node and the mesh, and tells of what has gone wrong. Its name is that of its configuration. */
export const alerts = defineFeature<Alerts>({
  name: 'watch',
  needs: ['signals', 'channels'],
  helpTopic: 'Diagnostics',
  verbLabels: { alert: { alias: 'alerts' } },
  verbs: { alert: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  events: ['alert'],
  eventRights: { alert: { action: 'alert.read' } },
  queries: {
    alerts: {
      need: ['alert.read'],
      columns: [
        ['STATE', 8, (alert) => alert.at('state').text(), ['pending', 'firing']],
        ['ALERT', 24, (alert) => alert.at('id').text()],
        ['WHAT', 0, (alert) => alert.at('text').text()],
      ],
    },
  },
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/alerts'],
    maps: ['alerts'],
    // Every node watches, but a node that tells nobody begins only once its start is well over.
    afterMs: 30_000,
    isNeeded: (node) => hasStoredState(node, 'alert-settings'),
  },
  limits: { actions: { 'alert.read': { isAlsoLocal: true } } },
})
