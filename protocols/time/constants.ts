export const TIME_PROTOCOL = '/kairos/time/1.0.0'
export const STAMP_DOMAIN = 'kairos/time-stamp/1'

/** The `id` with which a node asks for the state after a crash. */
export const AFTER_CRASH_ID = 0

export const MAX_FRAME_BYTES = 512
/** A peer needs one stream for its clock and one for each stamp that it is collecting. */
export const MAX_STREAMS = 8
/** The questions of one peer. A stream that exceeds this budget is reset. */
export const QUESTION_BUDGET = { ratePerSecond: 50, burst: 100 }
/** A stream without a question for this long is reset. */
export const IDLE_TIMEOUT_MS = 60_000
/** How long a node's clock stays within the leeway that it has stated. */
export const PROMISE_MS = 24_000
/** The most by which mesh time may run faster or slower than a node's monotonic clock. */
export const MAX_RATE = 2000e-6
