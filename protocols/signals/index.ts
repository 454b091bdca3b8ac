export {
  MAX_SIGNALS,
  MAX_SLOTS,
  SIGNAL_NAME,
  signalsCodec,
  slotsFromBytes,
  slotsToBytes,
  STEPPED_BOUND_MS,
} from './codec.ts'
export type { SignalNews, SignalsMessage, Slot } from './codec.ts'
export { DEFAULT_SIGNAL } from './names.ts'
export { cellSignalsTopic } from './topics.ts'
export { MAX_OFFERS, MAX_OTHERS, MAX_PHASES, othersCodec, PHASES, phases, RUN_BYTES } from './phases.ts'
export type { PackedOthers, Phases, SteadySite } from './phases.ts'
export { decodeTrack, DOUBTS, encodeFlags, isMeasured, tracksToBytes } from './tracks.ts'
export type { Clock, Doubt, Track } from './tracks.ts'
