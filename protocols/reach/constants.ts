export const REACH_PROTOCOL = '/kairos/reach/1.0.0'

export const MAX_REACH_BYTES = 256
/** Ports in one request. */
export const MAX_DIAL_BACK_PORTS = 3
export const NONCE_BYTES = 16
/** The time for a request and its answer. */
export const REACH_TIMEOUT_MS = 5_000
/** The time for one dial-back, long enough for TCP to repeat a lost SYN twice. */
export const DIAL_BACK_TIMEOUT_MS = 4_000
