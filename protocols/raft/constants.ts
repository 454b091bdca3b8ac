export const RAFT_PROTOCOL = '/kairos/raft/1.0.0'

/** Members of one cell that a message can name. */
export const MAX_MEMBERS = 64
/** One message of the engine; the longest are appends. */
export const MAX_MESSAGE_BYTES = 1_048_576
/** A message with its envelope and an offered snapshot's configuration. */
export const MAX_FRAME_BYTES = MAX_MESSAGE_BYTES + 8_192
/** The first frame of a stream: 64 CIDs at most. */
export const MAX_OPENING_BYTES = 8_192
export const MAX_CID_BYTES = 64
/** The size of the id with which a node asks to join. The id is created anew with the node's log. */
export const INCARNATION_BYTES = 16

/**
 * The size of a snapshot block. It must match the limit on a block of the state, or one large run of keys would prevent
 * all snapshots.
 */
export const MAX_BLOCK_BYTES = 2_097_152
/** A block, or the list of members, with its envelope. */
export const MAX_ANSWER_BYTES = MAX_BLOCK_BYTES + 1_024
/** Blocks asked for at once. */
export const MAX_CIDS = 64
/** The most block bytes in one answer. The rest is requested again, and the first block always fits. */
export const MAX_BLOCKS_BYTES = 4_194_304
/** Requests for blocks under way during one fetch. */
export const FETCH_CONCURRENCY = 4
/** The most blocks in one snapshot, counting shared blocks each time. It stops an endless tree. */
export const MAX_SNAPSHOT_BLOCKS = 33_554_432
/** The links that a fetch may hold in memory. The fetch is depth-first, so a real tree needs far fewer. */
export const MAX_PENDING_BLOCKS = 1_048_576

/** What may wait for one member, besides the batch that is being written. It holds 48 appends of the largest command. */
export const BULK_QUEUE = { bytes: 13_631_488, count: 4_096 } as const
export const URGENT_QUEUE = { bytes: 262_144, count: 1_024 } as const
/** Written at once; a larger message goes alone. */
export const MAX_BATCH_BYTES = 262_144

/** The time limit for the first frame. */
export const OPEN_TIMEOUT_MS = 5_000
/** The stream is reset if a member does not accept a batch within this time. */
export const STALL_MS = 15_000
/** A whole request. A join waits for its commit. */
export const REQUEST_TIMEOUT_MS = 30_000

/** Requests answered to one peer at once; more are refused with E_RAFT_BUSY. */
export const MAX_REQUESTS_PER_PEER = 8
/** The most requests that are answered at once for all peers together. */
export const MAX_REQUESTS = 32
/** The limit per connection: requests, two lanes, the streams that these replace, and room to send refusals. */
export const MAX_RAFT_STREAMS = 24
/** The longest time that a lazy message waits for an urgent one. */
export const LAZY_MS = 5
