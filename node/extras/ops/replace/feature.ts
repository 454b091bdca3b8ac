import { refused } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'
import { NOBODY } from '../../../base/host/member-limit.ts'

/** The key of a successor's note in its store (aftermath.ts). */
export const NOTE_KEY = 'note'

/** Replaces the machine of a member: a successor takes over all that the member has, and then revokes it. */
export const replace = defineFeature({
  name: 'replace',
  roles: ['full'],
  needs: ['folders'],
  wants: ['readings'],
  subcommands: { member: () => import('./cli.ts') },
  commands: () => import('./commands.ts'),
  errors: {
    E_REPLACEMENT_BEGUN: refused('The member takes part in a replacement whose successor has already joined.'),
    E_REPLACEMENT_LOSS: refused(
      'The member does not answer, and nobody has accepted the loss of data that only this member has.',
    ),
    E_REPLACEMENT_UNKNOWN: refused('The member is not being replaced.', 404),
  },
  queries: {
    'hand-over': {
      need: NOBODY,
      columns: [
        ['KIND', 8, 'kind'],
        ['ID', 0, 'id'],
      ],
    },
  },
  routes: () => import('./routes.ts'),
  rescue: () => import('./rescue.ts'),
  service: () => import('./service.ts'),
  onDemand: {
    paths: ['/api/v1/replacements'],
    maps: ['successor'],
    isNeeded: async ({ store }) => (await store('replace').get(NOTE_KEY)) !== undefined,
  },
})
