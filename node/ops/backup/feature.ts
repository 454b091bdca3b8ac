import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

export interface Backups {
  /** Whether this node has made a whole backup at or after this time. */
  hasWholeSince(timeMs: number): boolean
}

/** One file that holds a node with its cell's state and content, and the way from that file to a working node. */
export const backup = defineFeature<Backups>({
  name: 'backup',
  roles: ['full'],
  helpTopic: 'Node',
  verbs: { backup: () => import('./cli-backup.ts'), restore: () => import('./cli-restore.ts') },
  otherNames: {
    'snapshot save': 'backup -o FILE',
    'snapshot status': 'backup verify FILE',
    'snapshot restore': 'restore FILE',
  },
  subcommands: { key: () => import('./cli-seal.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  beforeOpen: async (root) => (await import('./commit.ts')).finishRestore(root),
})
