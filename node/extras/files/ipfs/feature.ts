import { defineFeature } from '../../../base/host/feature.ts'
import type { Outside } from '../../../files/pins/index.ts'
import { ERRORS } from './errors.ts'

/** Fetches content and IPNS records from the gateways and routers outside the mesh that the operator has configured. */
export const ipfs = defineFeature<Outside>({
  name: 'ipfs',
  roles: ['full', 'light'],
  errors: ERRORS,
  config: () => import('./config.ts'),
  commands: () => import('./commands.ts'),
  queries: {
    outside: {
      need: ['content.read'],
      params: ['cid'],
      inLargeMesh: 'known',
      columns: [['FROM OUTSIDE', 0, (row) => row.at('isFromOutside').flag('yes', 'no')]],
    },
  },
  rescue: () => import('./rescue.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: [], maps: ['pin-outside', 'pin-public'] },
})
