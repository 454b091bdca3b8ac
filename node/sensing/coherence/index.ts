// What other features may import from this one.
export { analyze, type AnalysisResult, type AnalyzeOptions } from './analyze/analyze.ts'
export { readColumn } from './analyze/column.ts'
export { DatedReader, type DatedOptions } from './analyze/dated.ts'
export { UNSET_YEARS } from './analyze/doubtful-times.ts'
export { checkConfig } from './check-config.ts'
export { inner, magnitude, magnitudeSquared, unit, type Complex } from './complex.ts'
export { decide } from './global/decision.ts'
export { geometricMedian } from './global/median.ts'
export { dequantiseT, Q30_ONE, quantise, quantiseT } from './global/quantise.ts'
export { orderedReports, type WeightedReport } from './global/reports.ts'
export { weightedSum } from './global/weighted-sum.ts'
export { blockStep, checkBlocks, createBlocks, goertzel, type Reading } from './goertzel.ts'
export { MIN_EFFECTIVE_SAMPLES } from './constants.ts'
export { refuseOtherAudio } from './ingest/encoding.ts'
export { ByteReader } from './wav/byte-reader.ts'
export { Wav } from './wav/wav.ts'
export { CountedTimes } from './ingest/counted-times.ts'
export {
  createIngest,
  gaussian,
  mulberry32,
  signalOmega,
  signalStep,
  systemClock,
  type Clock,
  type IngestEvent,
  type SignalConfig,
} from './ingest/index.ts'
export { boxcarZero, leak, LEAKY_ZERO, slide } from './integrator.ts'
export { keyedReference } from './keyed.ts'
export { latch, latchParams } from './latch.ts'
export { LockChanges } from './lock-changes.ts'
export type { MeasuredFrequency, MeshComparison, MeshReading } from './mesh-reading.ts'
export { syncOverview, type SyncOverview } from './overview/schema.ts'
export { describeGlobal, describeRow, describeSelf, formatT } from './overview/words.ts'
export { phasorFromComplex, phasorFromPhase } from './phasor.ts'
export { showCoherence, showOverview } from './routes.ts'
export { SavedState } from './saved-state.ts'
export { coherenceValue, globalCoherence, standing, type CoherenceValue, type LockStatus } from './schemas.ts'
export type { CoherenceService } from './service.ts'
export { shortestWindow, signalConfig, type Windows } from './settings.ts'
export type { ListedEvent } from './signed-events.ts'
export type { SiteClaim } from './site-events.ts'
export { areClocksTooCoarse, ASSUMED_ERROR_MS, estimateAngleError, hasSteadyAngle } from './slots/lag.ts'
export { MIN_READINGS, SlotMaker, type Shape } from './slots/maker.ts'
export { formatOffset, spanText, tenths, withPoint } from './slots/text.ts'
export { effectiveSamples, falseAlarm, syncFalseAlarm, tauOf } from './statistics.ts'
export { mayBeSite } from './summaries/exchange.ts'
export { createSync, readSync, syncStep, type SyncState } from './sync-layer.ts'
export { coherenceText, globalText, lockStatusText, referenceFrequencyText } from './text.ts'
export { transducerParams, type TransducerConfig } from './transducer-params.ts'
export { createTransducer, step, type Sample, type TransducerState } from './transducer.ts'
export { JOURNAL_PACE_S } from './constants.ts'
export { raiseSourceValues } from './raised-values.ts'
export { chooseBand, chooseNominalHz, isNarrow, isSlow, MAX_SLOW_CYCLES, WIDEST } from './tracking/band.ts'
export { DISTURBANCES, type Disturbance } from './tracking/quick-emissary.ts'
export { Tracker } from './tracking/tracker.ts'
export {
  countTurns,
  DEGREE,
  isDoubtful,
  median,
  multiplySlots,
  toTurns,
  wrap,
  type TrackedSlot,
} from './tracking/turns.ts'
export { doubt, type Finding } from './tracking/types.ts'
export { explainUnknown } from './tracking/text.ts'
export { findCommonDoubt, UNKNOWN_REASONS, type UnknownReason } from './tracking/unknown.ts'
