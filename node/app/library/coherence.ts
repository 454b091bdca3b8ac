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
export { inner, magnitude, magnitudeSquared, unit, ZERO, type Complex } from '../../sensing/phase/complex.ts'
export {
  COLLAPSE_THRESHOLD,
  EMISSARY_TAU_MAX_S,
  MIN_EFFECTIVE_SAMPLES,
  PHASE_THRESHOLD,
  RELEASE_THRESHOLD,
} from '../../sensing/phase/constants.ts'

// From a signal to samples
export {
  blockStep,
  checkBlocks,
  createBlocks,
  goertzel,
  type BlockParams,
  type BlockState,
  type Reading,
} from '../../sensing/phase/goertzel.ts'
export { UnitPhasors } from '../../sensing/phase/kernels.ts'
export { phasorFromComplex, phasorFromPhase } from '../../sensing/phase/phasor.ts'

// From samples to T
export type { Boxcar, Integrator, Leaky } from '../../sensing/phase/oscillator/integrator.ts'
export type { Reference } from '../../sensing/phase/oscillator/keyed.ts'
export { latch, latchParams, type LatchParams } from '../../sensing/phase/latch.ts'
export type { Form, PhasorRing } from '../../sensing/phase/oscillator/product.ts'
export {
  transducerParams,
  type TransducerConfig,
  type TransducerParams,
  type Window,
} from '../../sensing/phase/oscillator/transducer-params.ts'
export {
  createTransducer,
  restart,
  step,
  type Sample,
  type TransducerState,
} from '../../sensing/phase/oscillator/transducer.ts'

// Two transducers as one
export {
  createSync,
  readSync,
  syncStep,
  type SyncMiss,
  type SyncParams,
  type SyncReadout,
  type SyncState,
} from '../../sensing/phase/oscillator/sync-layer.ts'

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
} from '../../sensing/phase/statistics.ts'

// From the T of many to one value, the same bits everywhere
export { decide, type Decision, type DecisionOptions } from '../../sensing/phase/global/decision.ts'
export { geometricMedian } from '../../sensing/phase/global/median.ts'
export {
  dequantise,
  dequantiseT,
  Q30_ONE,
  quantise,
  quantiseT,
  type QuantisedT,
} from '../../sensing/phase/global/quantise.ts'
export type { WeightedReport } from '../../sensing/phase/global/reports.ts'
export { weightedSum } from '../../sensing/phase/global/weighted-sum.ts'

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
