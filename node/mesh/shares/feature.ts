import { invalid } from '../../base/host/error-kinds.ts'
import { defineFeature } from '../../base/host/feature.ts'

/** Records which other cells may read what, and lists it. Each feature guards its own data (docs/features/sharing.md). */
export const shares = defineFeature({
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
  onDemand: { paths: ['/api/v1/shares'], maps: ['unconfirmed'] },
  limits: { actions: { 'share.read': {}, 'share.write': {} } },
})
