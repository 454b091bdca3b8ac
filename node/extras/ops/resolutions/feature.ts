import { refused } from '../../../base/host/error-kinds.ts'
import { defineFeature } from '../../../base/host/feature.ts'

/** The verbs for general motions about a document (docs/internals/chain.md). The chain itself keeps the resolutions. */
export const resolutions = defineFeature({
  name: 'resolutions',
  subcommands: { validator: () => import('./cli.ts') },
  errors: {
    E_RESOLUTION_UNKNOWN: refused('No resolution of this name is in force.', 404),
    E_RESOLUTION_UNPROVED: refused('This node no longer has the state that proves the resolution.'),
  },
})
