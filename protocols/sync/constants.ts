export const SYNC_PROTOCOL = '/kairos/sync/1.0.0'
/** The sync protocol with the `proof` request added. */
export const PROOF_PROTOCOL = '/kairos/sync/1.1.0'
/** The sync protocol for nodes that only follow. Its epochs may be thin. */
export const THIN_PROTOCOL = '/kairos/sync/1.2.0'
/** The sync protocol for nodes that skip. A proof may begin before the epoch that the requester names. */
export const PATH_PROTOCOL = '/kairos/sync/1.3.0'

/** CID bytes of a header. */
export const MAX_VALUE_BYTES = 48
/** A whole epoch, and its certificate with what its validators saw, encoded (`consensus/chain/limits.ts`). */
export const MAX_BLOCK_BYTES = 1_048_576
export const MAX_CERTIFICATE_BYTES = 491_520
export const MAX_STATE_BYTES = 655_360
/** One epoch with its envelope. */
export const MAX_ANSWER_BYTES = MAX_BLOCK_BYTES + MAX_CERTIFICATE_BYTES + 1_024
/** An epoch with all that proves it. */
export const MAX_PROOF_BYTES = MAX_BLOCK_BYTES + MAX_CERTIFICATE_BYTES
export const MAX_REQUEST_BYTES = 256
/** Epochs of one range. */
export const MAX_RANGE = 64

/** The request is one small frame: a peer that takes longer to send it is stalling. */
export const OPEN_TIMEOUT_MS = 5_000
/** An answer is ended if the peer accepts nothing for this long. */
export const STALL_MS = 30_000
/** The interval of heartbeats to a follower while there are no new epochs. */
export const HEARTBEAT_MS = 5_000
/** The shortest legitimate interval between heartbeats, and how many earlier ones are tolerated. */
export const MIN_HEARTBEAT_MS = 1_000
export const MAX_EARLY_HEADS = 64
/** Follow streams that heard nothing for so long are given up. */
export const FOLLOW_SILENCE_MS = 15_000
/** A whole `head`, `state` or `proof`. */
export const REQUEST_TIMEOUT_MS = 10_000
/** Between two epochs of a range. */
export const RANGE_SILENCE_MS = 10_000

/** Answers under way to one peer, and to all; more are refused with E_SYNC_BUSY. */
export const MAX_ANSWERS_PER_PEER = 8
export const MAX_ANSWERS = 64
/** Followers in all, one stream each. It is above the most connections that a node can be configured for. */
export const MAX_FOLLOWERS = 2048
/** How long a follower's new stream waits for its older stream to finish its work. */
export const REPLACE_TIMEOUT_MS = 5_000
/** The rate limit for one peer. Data over the limit waits. */
export const BYTES_PER_SECOND_PER_PEER = 33_554_432
/** The least that an answer counts as: reads cost too. */
export const MIN_ANSWER_COST_BYTES = 4_096
/** The limit per connection: answers, two followers, and room to send refusals. */
export const MAX_SYNC_STREAMS = 16
