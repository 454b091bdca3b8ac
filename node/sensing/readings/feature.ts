import { defineFeature } from '../../base/host/feature.ts'
import { ERRORS } from './errors.ts'
import type { Readings } from './types.ts'

/** The kept readings of signals: each site's backlog, and the signed Parquet files that its cell holds. */
export const readings = defineFeature<Readings>({
  name: 'readings',
  roles: ['full', 'light'],
  errors: ERRORS,
})
