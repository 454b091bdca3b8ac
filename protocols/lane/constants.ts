/** The newest comes first. It differs only in the window and the takes of a push (protocols/blocks/spec.md). */
export const LANE_PROTOCOLS = ['/kairos/lane/1.1.0', '/kairos/lane/1.0.0']
/** The window of a push on the newest one. */
export const PUSH_WINDOW_BYTES = 33_554_432

/** A stream is worth a lane once it has carried this much, in both directions together. */
export const WORTH_BYTES = 1_048_576
/** A key that has not opened its lane within this time is forgotten. */
export const KEY_MS = 5_000
/** After a lane has failed, the streams of its connection stay on libp2p for this long. */
export const RETRY_MS = 60_000
/** The lanes of a node, including those that are offered or being dialled. */
export const MAX_LANES = 256

/** Each end sends something this often. A lane is broken after so many periods in which nothing has arrived. */
export const KEEPALIVE_MS = 10_000
export const MAX_SILENT_PERIODS = 3
/** A lane is not read while this much waits for its reader. A frame counts as MIN_FRAME_COST_BYTES at least. */
export const MAX_QUEUED_BYTES = 2_097_152
export const MIN_FRAME_COST_BYTES = 4_096
/** The answers to markers that may wait for a peer that does not read. */
export const MAX_UNSENT_ANSWERS = 4_096
