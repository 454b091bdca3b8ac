import { refused } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'

export interface Flaps {
  /** Counts an unannounced loss of contact with a peer. */
  lost(peerId: string): void
}

/** Keeps new copies and leadership away from members that keep losing contact (docs/extras/upkeep.md). */
export const quarantine = defineFeature<Flaps>({
  name: 'quarantine',
  roles: ['full'],
  subcommands: { member: () => import('./cli.ts') },
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  errors: {
    E_MEMBER_QUARANTINED: refused('The member is in quarantine.'),
    E_QUARANTINE_FULL: refused('A third of the cell is already in quarantine.'),
  },
  events: ['quarantine'],
  eventRights: { quarantine: { action: 'status.read' } },
  routes: () => import('./routes.ts'),
  early: () => import('./losses.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/quarantine'], maps: ['quarantine'] },
})
