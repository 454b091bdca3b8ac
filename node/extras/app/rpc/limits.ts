/** The limits of one connection. docs/extras/programs.md states them. */
/** The largest value of a key fits, also in base64. */
export const MAX_MESSAGE_BYTES = 3 * 1024 * 1024
export const MAX_UNSENT_BYTES = 4 * 1024 * 1024
export const MAX_OPEN_CALLS = 256
export const MAX_OPEN_STREAMS = 256
export const TOKEN_TIMEOUT_MS = 5000
