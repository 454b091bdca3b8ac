// What other features may import from this one.
export { alerts } from './feature.ts'
export { listSeries } from './routes.ts'
export type { Alerts, SeriesHistory } from './types.ts'
