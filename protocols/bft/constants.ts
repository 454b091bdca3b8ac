export const BFT_PROTOCOL = '/kairos/bft/1.0.0'

/** The size of a block header's CID (CIDv1, dag-cbor, sha2-256). */
export const VALUE_BYTES = 36
/** An engine's message, as the engine bounds it. */
export const MAX_MESSAGE_BYTES = 131_072
/** A whole block, header and lists. */
export const MAX_BLOCK_BYTES = 1_048_576
/** The size of every part of a block except the last. */
export const PART_BYTES = 65_536
export const MAX_PARTS = MAX_BLOCK_BYTES / PART_BYTES
/** The largest frame, including its envelope. */
export const MAX_FRAME_BYTES = 163_840
/** The envelope of a cell's summary. That of a report has at most 512 bytes. */
export const MAX_ENVELOPE_BYTES = 20_480
export const MAX_REPORT_BYTES = 512
export const DIGEST_BYTES = 32
/** Reports asked for at once. */
export const MAX_DIGESTS = 64
/** With the signatures of a majority of a cell's members. */
export const MAX_ATTESTATION_BYTES = 32_768
export const MAX_GOVERNANCE_BYTES = 8_192

/** The queue limits for one peer. When the queue is full, the oldest message of the lowest height is dropped. */
export const MESSAGE_QUEUE = { bytes: 2_097_152, count: 1_024 } as const
/** Wants, reports, attestations, governance. */
export const OTHER_QUEUE = { bytes: 1_048_576, count: 512 } as const
/** Four blocks, with the envelopes of their parts. */
export const PART_QUEUE = { bytes: 4 * MAX_BLOCK_BYTES + 65_536, count: 4 * MAX_PARTS } as const
/** The most bytes in one write, so that a vote waits behind no more than this and the stream's buffer. */
export const MAX_BATCH_BYTES = 131_072
/** The stream is reset if a peer does not accept a batch within this time. */
export const STALL_MS = 15_000
/** How long a new stream waits for the peer's older stream to finish its work. */
export const REPLACE_TIMEOUT_MS = 5_000

/** The most blocks that are assembled at once for one peer. A further one replaces the oldest. */
export const MAX_ASSEMBLIES = 4
/** Values whose block came, so that its parts are not put together again. */
export const MAX_COMPLETED = 64
/** The most blocks for which the node remembers which validators it has asked. */
export const MAX_SEARCHES = 8
/** Validators asked for a block at once. */
export const SEARCH_WIDTH = 2
/** The most digests with an unanswered request to one peer. The oldest are forgotten. */
export const MAX_ASKED_DIGESTS = 1_024
/** Peers that an attestation is passed on to. */
export const RELAY_WIDTH = 2
/** Commands and attestations that were passed on or refused. */
export const MAX_SEEN = 4_096

/**
 * What one peer may send: ten times what an honest one does at twenty heights a second with a block of 100 KB from each
 * of four validators in turn. Two seconds' worth at once.
 */
export const RECEIVE_RATE = { bytesPerSecond: 20_971_520, framesPerSecond: 2_000 } as const
/** The rate limit on blocks and reports that are sent in answer to one peer. */
export const ANSWER_RATE = { bytesPerSecond: 8_388_608, framesPerSecond: 200 } as const
/** Peers whose rate is remembered. */
export const MAX_RATED_PEERS = 2_048

/** The limit per connection: one stream, the stream that it replaces, and room to send refusals. */
export const MAX_BFT_STREAMS = 8
