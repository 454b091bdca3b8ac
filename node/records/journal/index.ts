// What other features may import from this one.
export { keyOfOrigin, originOf, parseOrigin } from './origin.ts'
export { journalStatus, listJournal, listWitnessed, showMemory, showWitnessStatus, takeSnapshot } from './routes.ts'
export {
  memoryDocument,
  type JournalHead,
  type JournalRow,
  type MemoryDocument,
  type WitnessRow,
  type WitnessStatus,
} from './schemas.ts'
export { phaseEntry, readEntry } from './entries.ts'
export { valuesOf } from './entry-row.ts'
export { journal } from './feature.ts'
export { summarize, summedLabel } from './past/archive.ts'
export { FROM_BACKUP, nameJournalOwner } from './past/databases.ts'
export { Coverage, createPart, findWriter, type Part } from './past/parts.ts'
export type { PinnedMemory, TakenSnapshot } from './past/past.ts'
export { refuseStretch, Stretch } from './past/stretch.ts'
export { withClocks } from './epoch-clocks.ts'
export { MAX_NODES } from './known-nodes.ts'
export { nodeSync } from './schemas.ts'
export { listSnapshots } from './routes.ts'
export { forgotten, memoryForget } from './remarks/commands.ts'
export { sealedRemarks, type SealedRemark, memoryKeyOf, timeIn, type KeptRemark } from './remarks/format.ts'
export { listNamedRemarks } from './past/snapshots.ts'
