// What other features may import from this one.
export { originOf } from './origin.ts'
export { journalHistory, journalStatus, listJournal, listWitnessed } from './routes.ts'
export type { HistoryRow, JournalHead, JournalRow, WitnessRow } from './schemas.ts'
