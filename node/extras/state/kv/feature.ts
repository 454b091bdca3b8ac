import { MESH } from '../../../base/host/audience.ts'
import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import type { KeyService } from './types.ts'

/** Keys and values that a cell agrees on, with etcd's model. */
export const kv = defineFeature<KeyService>({
  name: 'kv',
  rooms: ['data'],
  needs: ['names', 'schemas'],
  roles: ['full', 'light'],
  helpTopic: 'State',
  verbs: { kv: () => import('./cli.ts'), lock: () => import('./cli-lock.ts') },
  otherNames: {
    put: 'kv set KEY VALUE',
    del: 'kv rm KEY',
    txn: 'kv txn',
    lease: 'kv lease ls',
    'lease grant': 'kv lease grant --for DURATION',
    watch: 'kv watch PREFIX',
    compaction: 'kv compact REVISION',
    defrag: 'kv defrag',
    'kv put': 'kv set KEY VALUE',
    'kv compaction': 'kv compact REVISION',
    'kv del': 'kv rm KEY',
    'kv delete': 'kv rm KEY',
  },
  errors: ERRORS,
  config: () => import('./config.ts'),
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  commands: () => import('./commands.ts'),
  queries: {
    kv: {
      need: ['kv.read', 'kv.write'],
      columns: [
        ['REVISION', 16, (row) => row.at('revision').text(), 'number'],
        ['KEYS', 0, (row) => row.at('keys').text(), 'number'],
      ],
    },
  },
  shared: async () => [{ kind: 'keys', name: 'shared/*', audience: MESH, end: null }],
  rescue: () => import('./rescue.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/kv/'], maps: ['kv'] },
  limits: {
    actions: { 'kv.read': { takesPrefix: true }, 'kv.write': { takesPrefix: true } },
  },
})
