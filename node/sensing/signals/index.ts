// What other features may import from this one.
export { signals } from './feature.ts'
export { lengthenReadings, showSignal, type SignalComparison } from './routes.ts'
export { gapText } from './text.ts'
export type { Signals, SlotEvent } from './types.ts'
export type { Recorder, Recording, SlotRollups } from './optional.ts'
export { LockReplay } from './acting/lock-replay.ts'
export { findFoldedTag } from './inputs/series-names.ts'
