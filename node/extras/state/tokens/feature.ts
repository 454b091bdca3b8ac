import { defineFeature } from '../../../base/host/feature.ts'
import { EVERYBODY } from '../../../base/host/member-limit.ts'
import { ERRORS } from './errors.ts'
import type { Tokens } from './types.ts'
import { admitTokens } from './admit.ts'

/** Capability tokens for programs, and the operator's policy, which limits all tokens. */
export const tokens = defineFeature<Tokens>({
  name: 'tokens',
  wants: ['gates'],
  roles: ['full', 'light'],
  helpTopic: 'Members',
  verbs: { token: () => import('./cli-token.ts'), policy: () => import('./cli-policy.ts') },
  otherNames: { 'user add': 'token create NAME --allow ACTION', 'user list': 'token ls' },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  commands: () => import('./commands.ts'),
  events: ['token', 'policy'],
  queries: {
    tokens: {
      // A node needs this to check the tokens of its callers.
      need: EVERYBODY,
      columns: [['STATUS', 0, (row) => row.at('standing').text()]],
    },
  },
  rescue: () => import('./rescue.ts'),
  service: () => import('./service.ts'),
  onRemoved: async (node, peerId): Promise<string[]> => (await import('./removal.ts')).endTokensOf(node, peerId),
  onDemand: { paths: ['/api/v1/tokens', '/api/v1/policy'], maps: ['tokens', 'policy'] },
  authenticator: admitTokens,
})
