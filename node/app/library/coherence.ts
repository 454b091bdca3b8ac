/**
 * The mathematics of coherence, for Node and for pages: it reads no file and opens no connection.
 *
 * A signal becomes samples on the unit circle, a transducer integrates them into T, and |T| tells how far the signal
 * keeps to one rhythm: 1 for a steady one, near 0 for noise. A phase lock is |T|² ≥ 0.95, never on fewer than 18 effective
 * samples.
 *
 * ```ts
 * let state = createTransducer({ omega: 2 * Math.PI, window: { tauMax: 60 }, step: 0.1 })
 * for (const [k, phase] of phases.entries()) {
 *   state = step(state, { time: k * 0.1, ...phasorFromPhase(phase), valid: true })
 * }
 * console.log(magnitudeSquared(state.t), state.collapsed, falseAlarm(state.nEff))
 * ```
 *
 * Times are in seconds, angles in rad. States are plain data: each step returns the next one. What is refused is thrown
 * as a {@link CodedError}, and by the kernels as a {@link KernelError}.
 *
 * @packageDocumentation
 */
export { CodedError } from '../../../protocols/shared/errors.ts'
export { inner, magnitude, magnitudeSquared, unit, ZERO, type Complex } from '../../sensing/coherence/complex.ts'
export {
  COLLAPSE_THRESHOLD,
  EMISSARY_TAU_MAX_S,
  MIN_EFFECTIVE_SAMPLES,
  PHASE_THRESHOLD,
  RELEASE_THRESHOLD,
} from '../../sensing/coherence/constants.ts'

// From a signal to samples
export {
  blockStep,
  checkBlocks,
  createBlocks,
  goertzel,
  type BlockParams,
  type BlockState,
  type Reading,
} from '../../sensing/coherence/goertzel.ts'
export { UnitPhasors } from '../../sensing/coherence/kernels.ts'
export { phasorFromComplex, phasorFromPhase } from '../../sensing/coherence/phasor.ts'

// From samples to T
export type { Boxcar, Integrator, Leaky } from '../../sensing/coherence/integrator.ts'
export type { Reference } from '../../sensing/coherence/keyed.ts'
export { latch, latchParams, type LatchParams } from '../../sensing/coherence/latch.ts'
export type { Form, PhasorRing } from '../../sensing/coherence/product.ts'
export {
  transducerParams,
  type TransducerConfig,
  type TransducerParams,
  type Window,
} from '../../sensing/coherence/transducer-params.ts'
export {
  createTransducer,
  restart,
  step,
  type Sample,
  type TransducerState,
} from '../../sensing/coherence/transducer.ts'

// Two transducers as one
export {
  createSync,
  readSync,
  syncStep,
  type SyncMiss,
  type SyncParams,
  type SyncReadout,
  type SyncState,
} from '../../sensing/coherence/sync-layer.ts'

// How much a T is worth
export {
  collapseTaus,
  decayFor,
  effectiveSamples,
  falseAlarm,
  syncFalseAlarm,
  syncGreatestAngle,
  syncLeastMagnitude,
  tauOf,
} from '../../sensing/coherence/statistics.ts'

// From the T of many to one value, the same bits everywhere
export { decide, type Decision, type DecisionOptions } from '../../sensing/coherence/global/decision.ts'
export { geometricMedian } from '../../sensing/coherence/global/median.ts'
export {
  dequantise,
  dequantiseT,
  Q30_ONE,
  quantise,
  quantiseT,
  type QuantisedT,
} from '../../sensing/coherence/global/quantise.ts'
export type { WeightedReport } from '../../sensing/coherence/global/reports.ts'
export { weightedSum } from '../../sensing/coherence/global/weighted-sum.ts'

// Many streams at once
export {
  KernelError,
  loadCoherence,
  phaseStep,
  type Agreement,
  type CoherenceKernels,
  type EngineName,
  type Floats,
  type GoertzelBank,
  type GoertzelBankParams,
  type KernelArray,
  type KernelErrorCode,
  type KernelFault,
  type LeakyBank,
  type LeakyBankParams,
  type LoadOptions,
  type Precision,
  type ReportArrays,
} from '../../../wasm/index.ts'
