// What other features may import from this folder.
export { type Complex, inner, magnitude, magnitudeSquared, unit, ZERO } from './complex.ts'
export { JOURNAL_PACE_S, MIN_EFFECTIVE_SAMPLES, RELEASE_THRESHOLD } from './constants.ts'
export { decide } from './global/decision.ts'
export { dequantise, Q30_ONE, quantise } from './global/quantise.ts'
export { weightedSum } from './global/weighted-sum.ts'
export { type BlockParams, type BlockState, blockStep, checkBlocks, createBlocks, type Reading } from './goertzel.ts'
export { BATCH_LEAST, kernelSource, type KernelSource, UnitPhasors } from './kernels.ts'
export { latch, latchParams } from './latch.ts'
export { keyedReference, type Reference } from './oscillator/keyed.ts'
export type { Form } from './oscillator/product.ts'
export { createSync, readSync, syncStep } from './oscillator/sync-layer.ts'
export { type TransducerConfig, transducerParams, type Window } from './oscillator/transducer-params.ts'
export {
  createTransducer,
  resumed,
  type Sample,
  step,
  type Sums,
  sumsOf,
  type TransducerState,
} from './oscillator/transducer.ts'
export { phasorFromPhase } from './phasor.ts'
export {
  commonSlots,
  compareLevels,
  compareRhythms,
  INDEPENDENT,
  NO_WINDOWS,
  type Pair,
  pairWindows,
  type PairWindows,
  type Series,
  slotsWorth,
  WINDOW_SLOTS,
} from './sites/pairs.ts'
export {
  collapseTaus,
  decayFor,
  falseAlarm,
  globalFalseAlarm,
  syncFalseAlarm,
  syncGreatestAngle,
} from './statistics.ts'
export { AliasCheck } from './tracking/alias-check.ts'
export { chooseBand, chooseNominalHz, isNarrow, isSlow, MAX_SLOW_CYCLES, WIDEST } from './tracking/band.ts'
export { areClocksTooCoarse, ASSUMED_ERROR_MS, hasSteadyAngle } from './tracking/lag.ts'
export { MIN_READINGS, type Shape, SlotMaker } from './tracking/maker.ts'
export { type Disturbance, DISTURBANCES } from './tracking/quick-emissary.ts'
export { explainUnknown } from './tracking/text.ts'
export { Tracker } from './tracking/tracker.ts'
export {
  countTurns,
  DEGREE,
  isDoubtful,
  median,
  multiplySlots,
  toTurns,
  type TrackedSlot,
  TURN,
  wrap,
} from './tracking/turns.ts'
export { doubt, type Finding } from './tracking/types.ts'
export { findCommonDoubt, UNKNOWN_REASONS, type UnknownReason } from './tracking/unknown.ts'
export { MIN_COMMON_SLOTS } from './sites/pairs.ts'
