import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import type { Schemas } from './types.ts'

/** JSON Schemas that the values under a prefix of keys, registers or topics must match. */
export const schemas = defineFeature<Schemas>({
  name: 'schemas',
  roles: ['full', 'light'],
  helpTopic: 'State',
  verbs: { schema: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  commands: () => import('./commands.ts'),
  queries: {
    schemas: {
      need: ['reg.read', 'reg.write'],
      columns: [
        ['BOUND TO', 32, (row) => row.at('target').text()],
        ['SCHEMA', 0, (row) => row.at('name').text()],
      ],
    },
  },
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/schemas'], maps: ['schemas'] },
})
