import { defineFeature } from '../host/feature.ts'
import { ERRORS } from './errors.ts'

/** Fetches content and IPNS records from the gateways and routers outside the mesh that the operator has configured. */
export const ipfs = defineFeature({
  name: 'ipfs',
  roles: ['full'],
  errors: ERRORS,
  config: () => import('./config.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: [], maps: ['pin-outside', 'pin-public'] },
})
