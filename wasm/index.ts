export type { Floats, KernelArray } from './coherence/arrays.ts'
export { KernelError, type KernelErrorCode } from './coherence/errors.ts'
export type {
  CoherenceKernels,
  EngineName,
  GoertzelBank,
  LeakyBank,
  Precision,
  ReportArrays,
} from './coherence/kernels.ts'
export { loadCoherence, type LoadOptions } from './coherence/load.ts'
export type { KernelFault } from './coherence/store.ts'
export type { GoertzelBankParams } from './coherence/twin/goertzel.ts'
export type { Form, LeakyBankParams } from './coherence/twin/leaky.ts'
export type { Agreement, QuantisedT, ReportColumns, Standing } from './coherence/twin/agreement.ts'
// These are bit-identical everywhere, so callers that aggregate a few values need no wasm memory.
export {
  agreement,
  geometricMedian,
  isInDisc,
  MAX_TOTAL_WEIGHT,
  Q30_ONE,
  quantise,
  weightedSum,
  WEISZFELD_STEPS,
} from './coherence/twin/agreement.ts'
// A recording larger than memory is summed in pieces. The matrix kernel returns only magnitudes, and not the sums.
export { pairSum } from './coherence/twin/phase-locking.ts'
export { phaseStep } from './coherence/twin/synthesis.ts'
export { GOLDEN_ANGLE } from './coherence/twin/fields.ts'
