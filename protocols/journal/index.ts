export { askJournal } from './client.ts'
export { journalCodecs, type JournalAnswer, type JournalRequest } from './codec.ts'
export { MAX_ENTRIES } from './constants.ts'
export { createJournalHandler } from './handler.ts'
