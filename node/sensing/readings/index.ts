// What other features may import from this one.
export { readings } from './feature.ts'
export { LAST_US } from './format/columns.ts'
export { MAX_KEEP_S } from './format/limits.ts'
export { askPast } from './past/cli.ts'
export { chartReadings, type ReadingsChart } from './read-routes.ts'
export type { Recorder } from './types.ts'
