// What other features may import from this one.
export { signals } from './feature.ts'
export { lengthenReadings, showSignal, type SignalComparison } from './routes.ts'
export { gapText, togetherText } from './text.ts'
export type { Signals, SlotEvent } from './types.ts'
export type { Recorder, Recording, SlotRollups } from './optional.ts'
export { LockReplay } from './acting/lock-replay.ts'
export { WINDOW_SLOTS } from './pairs.ts'
export { findFoldedTag } from './series-names.ts'
