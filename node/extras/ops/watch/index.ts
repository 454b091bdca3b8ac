// What other features may import from this one.
export { alerts } from './feature.ts'
export { listSeries } from './routes.ts'
