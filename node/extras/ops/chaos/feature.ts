import { denied, refused } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'

/** Injects a fault into this node for a short time, to rehearse a failure (docs/extras/upkeep.md). */
export const chaos = defineFeature({
  name: 'chaos',
  needs: ['maintenance', 'watch'],
  helpTopic: 'Upkeep',
  verbs: { chaos: () => import('./cli.ts') },
  config: () => import('./config.ts'),
  errors: {
    E_CHAOS_OFF: denied('The node was started without chaos.enabled.'),
    E_CHAOS_BUSY: refused('Another fault is under way on this node.'),
  },
  events: ['chaos'],
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/chaos'], isNeeded: (_node, config) => config.enabled },
})
