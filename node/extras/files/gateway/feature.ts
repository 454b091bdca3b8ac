import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import type { GatewayService } from './published.ts'

/** An IPFS gateway for public content, on a port of its own. */
export const gateway = defineFeature<GatewayService>({
  name: 'gateway',
  needs: ['names', 'https'],
  helpTopic: 'Content',
  verbs: { gateway: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  config: () => import('./config.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/gateway'], isNeeded: (_, config) => config.port !== undefined || config.https },
})
