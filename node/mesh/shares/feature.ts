import { invalid } from '../../base/host/error-kinds.ts'
import { defineFeature, type Feature } from '../../base/host/feature.ts'
import { hasStoredState } from '../../base/host/stored-state.ts'
import type { Inbox } from './inbox.ts'

export const INBOX = 'shared-with-cell'

/** Records which other cells may read what, and lists it. Each feature guards its own data (docs/features/sharing.md). */
export const sharing: Feature<Pick<Inbox, 'list'>> = defineFeature<Pick<Inbox, 'list'>>({
  name: 'shares',
  roles: ['full'],
  helpTopic: 'Members',
  verbLabels: { share: { alias: 'shares' } },
  verbs: { share: () => import('./cli.ts') },
  otherNames: { unshare: 'share rm KIND NAME' },
  errors: { E_SHARE_UNKNOWN: invalid('The cell shares nothing of that kind and name.', 404) },
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  commands: () => import('./commands.ts'),
  onPartnerGone: async (...gone) => (await import('./narrow.ts')).endSharesWith(...gone),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/shares'],
    maps: ['unconfirmed', 'shares', 'folders'],
    isNeeded: (node) => hasStoredState(node, INBOX),
  },
  events: ['share'],
  eventRights: { share: { action: 'share.read' } },
  limits: { actions: { 'share.read': {}, 'share.write': {} } },
})
