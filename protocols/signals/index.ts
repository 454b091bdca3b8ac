export { MAX_SIGNALS, MAX_SLOTS, SIGNAL_NAME, signalsCodec, slotsFromBytes, slotsToBytes } from './codec.ts'
export type { SignalNews, SignalsMessage, Slot } from './codec.ts'
export { DEFAULT_SIGNAL } from './names.ts'
export { cellSignalsTopic } from './topics.ts'
