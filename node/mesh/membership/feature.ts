import { defineFeature } from '../../base/host/feature.ts'
import { both, NOBODY } from '../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import { QUERIES } from './queries.ts'

/** Who belongs to the mesh: certificates, and the tickets by which others come in. */
export const membership = defineFeature({
  name: 'membership',
  helpTopic: 'Setup',
  verbs: {
    init: () => import('./cli/cli-init.ts'),
    genesis: () => import('./cli/cli-genesis.ts'),
    invite: () => import('./cli/cli-invite.ts'),
    join: () => import('./cli/cli-join.ts'),
  },
  otherNames: {
    'member add': 'invite',
    'peers add': 'invite',
  },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  routePaths: ['/api/v1/invite', '/api/v1/tickets', '/api/v1/members/rename'],
  events: ['peer.revoked'],
  queries: QUERIES,
  service: () => import('./handlers.ts'),
  limits: { streams: { '/kairos/guest/1.0.0': both(NOBODY) } },
})
