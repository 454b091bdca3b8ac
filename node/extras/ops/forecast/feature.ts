import { defineFeature } from '../../../base/host/feature.ts'
import { ERRORS } from './errors.ts'

/** Forecasts of the series that a node watches, and of recordings. */
export const forecast = defineFeature({
  name: 'forecast',
  needs: ['watch'],
  helpTopic: 'Coherence',
  verbs: { forecast: () => import('./cli.ts') },
  errors: ERRORS,
  routes: () => import('./routes.ts'),
  service: () => import('./service.ts'),
  onDemand: { paths: ['/api/v1/forecast'] },
})
