// What other features may import from this one.
export { originOf } from './origin.ts'
export { journalHistory, listWitnessed } from './routes.ts'
export type { HistoryRow, WitnessRow } from './schemas.ts'
export { timeArgument } from './time-argument.ts'
