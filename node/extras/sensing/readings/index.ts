// What other features may import from this one.
export { readings } from './feature.ts'
export { labelled } from './past/sites.ts'
export { readHours } from './export/sums.ts'
export type { Readings } from './types.ts'
export { mayReadSeries } from './rights.ts'
export { chartReadings, type ReadingsChart } from './read-routes.ts'
