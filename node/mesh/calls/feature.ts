import { BULK_CALLS_PROTOCOL, CALLS_PROTOCOL } from '../../../protocols/calls/constants.ts'
import { defineFeature } from '../../base/host/feature.ts'
import { both, EVERYBODY } from '../../base/host/member-limit.ts'

/** Carries the calls of routes between peers. Each route says who may call it, so the protocols are open to every member. */
export const calls = defineFeature({
  name: 'calls',
  service: () => import('./service.ts'),
  limits: { streams: { [CALLS_PROTOCOL]: both(EVERYBODY), [BULK_CALLS_PROTOCOL]: both(EVERYBODY) } },
})
