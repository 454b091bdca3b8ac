// What other features may import from this one.
export { alertMap } from './commands.ts'
export { alerts } from './feature.ts'
export { listSeries } from './routes.ts'
