import { defineFeature } from '../host/feature.ts'
import { ERRORS } from './errors.ts'

/** Forecasts of the series that a node watches, and of recordings. */
export const forecast = defineFeature({ name: 'forecast', errors: ERRORS })
