import { defineFeature } from '../../../base/host/feature.ts'
import { NOBODY } from '../../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import type { Hosting } from './types.ts'

/** Copies at other operators: this cell keeps the content of its tenants, and has hosts keep its own. */
export const hosting = defineFeature<Hosting>({
  name: 'hosting',
  roles: ['full', 'light'],
  helpTopic: 'Members',
  verbs: { host: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  peerRoutes: () => import('./peer-routes.ts'),
  commands: () => import('./commands.ts'),
  actions: ['pin.host'],
  queries: { hosting: { need: NOBODY, columns: [['HOSTS OTHERS', 0, (row) => row.at('isHost').flag('yes', 'no')]] } },
  onPartnerGone: async (...gone) => (await import('./former-hosts.ts')).endCopiesAt(...gone),
  rescue: () => import('./rescue.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/hosting$', '/api/v1/hosting/'], maps: ['host-guests', 'host-copies'] },
})
