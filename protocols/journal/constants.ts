export const JOURNAL_PROTOCOL = '/kairos/journal/1.0.0'

/** Entries of one answer: a bundle of tlog-tiles. */
export const MAX_ENTRIES = 256
export const MAX_ENTRY_BYTES = 4_096
/** SHA-256 */
export const HASH_BYTES = 32
export const MAX_CHECKPOINT_CHARS = 16_384
export const MAX_REQUEST_BYTES = MAX_CHECKPOINT_CHARS + 1_024
/** All entries at their longest, with their envelope. */
export const MAX_ANSWER_BYTES = MAX_ENTRIES * (MAX_ENTRY_BYTES + 4) + MAX_CHECKPOINT_CHARS + 1_024

export const REQUEST_TIMEOUT_MS = 5_000
export const ANSWER_TIMEOUT_MS = 10_000
/** Answers under way, to one peer and to all. */
export const MAX_ANSWERS_PER_PEER = 4
export const MAX_ANSWERS = 32
/** Higher than the limit per peer, so that a refusal can still be sent. */
export const MAX_STREAMS = 8
