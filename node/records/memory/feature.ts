import { kairos } from '../../../protocols/shared/advice.ts'
import { invalid, refused } from '../../base/host/error-kinds.ts'
import { defineFeature } from '../../base/host/feature.ts'

/** Memory as content: snapshots and stretches of the journals, which the cell pins. */
export const memory = defineFeature({
  name: 'memory',
  needs: ['journal'],
  helpTopic: 'Journal',
  rooms: ['memory'],
  verbs: { memory: () => import('./cli.ts') },
  routes: () => import('./routes.ts'),
  commands: () => import('./commands.ts'),
  errors: {
    E_MEMORY_FORMAT: invalid('The content is neither a snapshot nor a stretch of memory.'),
    E_MEMORY_KEY: refused('The recovery key is missing, or opens no memory.'),
    E_MEMORY_OFF: refused(`The cell does not seal its journals; ${kairos('memory keep')} turns that on.`),
  },
  peerRoutes: () => import('./peer-routes.ts'),
  limits: { actions: { 'memory.forget': {} } },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/memory$', '/api/v1/memory/'], maps: ['memory'] },
})
