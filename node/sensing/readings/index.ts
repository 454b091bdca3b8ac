// What other features may import from this one.
export { readings } from './feature.ts'
export { chartReadings, type ReadingsChart } from './read-routes.ts'
