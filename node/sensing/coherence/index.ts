// What other features may import from this one.
export { analyze, type AnalysisResult, type AnalyzeOptions } from './analyze/analyze.ts'
export { readColumn } from './analyze/column.ts'
export { DatedReader, type DatedOptions } from './analyze/dated.ts'
export { UNSET_YEARS } from './analyze/doubtful-times.ts'
export { checkConfig } from './check-config.ts'
export { LockChanges } from './lock-changes.ts'
export type { MeasuredFrequency, MeshReading } from './mesh-reading.ts'
export type { HeardSites } from './outlook.ts'
export { syncOverview, type SyncOverview } from './overview/schema.ts'
export { describeGlobal, describeRow, describeSelf, formatT } from './overview/words.ts'
export { showCoherence, showOverview, coherenceHistory } from './routes.ts'
export { SavedState } from './saved-state.ts'
export {
  coherenceValue,
  globalCoherence,
  standing,
  type CoherenceValue,
  type LockStatus,
  type CoherencePoint,
} from './schemas.ts'
export type { CoherenceService, Feed } from './service.ts'
export { sampleShapeOf, shortestWindow, signalConfig, type Windows } from './settings.ts'
export type { ListedEvent } from './signed-events.ts'
export type { SiteClaim } from './site-events.ts'
export { mayBeSite } from './summaries/exchange.ts'
export { coherenceText, globalText, lockStatusText, referenceFrequencyText } from './text.ts'
export { raiseSourceValues } from './raised-values.ts'
export { syncValues, tSync } from './schemas.ts'
