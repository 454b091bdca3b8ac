import { defineFeature } from '../../base/host/feature.ts'
import { both, NOBODY } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'

/** The full nodes of one operator, which agree by Raft. */
export const cell = defineFeature({
  name: 'cell',
  helpTopic: 'Members',
  verbLabels: { member: { alias: 'members' } },
  verbs: {
    member: () => import('./members/cli-members.ts'),
    cell: () => import('./cli-cell.ts'),
    leave: () => import('./members/cli-leave.ts'),
  },
  subcommands: { peer: () => import('./members/cli-peer-rm.ts') },
  otherNames: {
    'member list': 'members',
    'member remove': 'member rm PEER',
    'member promote': 'members',
    'move-leader': 'cell transfer PEER',
    snapshot: 'cell snapshot',
    leader: 'cell status',
    defrag: 'cell snapshot',
  },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  routePaths: ['/api/v1/cell', '/api/v1/members', '/api/v1/leave', '/api/v1/peers/rm'],
  commands: () => import('./agreed.ts'),
  events: ['cell'],
  eventRights: { cell: { action: 'status.read' } },
  service: () => import('./handlers.ts'),
  limits: {
    streams: {
      '/kairos/raft/1.0.0': both(NOBODY, 'full nodes of the cell'),
      '/kairos/links/1.0.0': both(NOBODY, 'full nodes of the cell'),
    },
  },
})
