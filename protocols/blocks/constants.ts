export const BLOCKS_PROTOCOL = '/kairos/blocks/1.0.0'

/** One block, as bitswap and the store have it. */
export const MAX_BLOCK_BYTES = 2_097_152
/** A CIDv1 with a sha2-512 hash has 68 bytes. */
export const MAX_CID_BYTES = 80
/** The most unanswered wants of one peer, which is also the most wants in one frame. */
export const MAX_WANTS = 500
/** The size of a frame without its blocks: enough for MAX_WANTS wants and as many cancellations. */
export const MAX_HEADER_BYTES = 98_304
/** Header, its length, and blocks. */
export const MAX_FRAME_BYTES = MAX_HEADER_BYTES + 4 + MAX_BLOCK_BYTES
/** Small blocks share a frame up to this; a larger block goes alone. */
export const BATCH_BYTES = 262_144

/** Limits on blocks that are loaded but not yet accepted by their streams: for one peer, and in total. */
export const MAX_LOADED_BYTES_PER_PEER = 8_388_608
export const MAX_LOADED_BYTES = 67_108_864
/** The rate limit on answers to one peer. It is far above honest use, and slows a peer that requests without end. */
export const BYTES_PER_SECOND_PER_PEER = 2_147_483_648
/** The minimum cost of an answer, because even a missing block takes a lookup in the store. */
export const MIN_ANSWER_COST_BYTES = 16_384
/** Streams on which a peer may want at once: one, the one that it replaces, and room for a second connection. */
export const MAX_WANT_STREAMS_PER_PEER = 4
export const MAX_WANT_STREAMS = 256

/** Pushed and not yet acknowledged, on one stream. */
export const PUSH_WINDOW_BYTES = 4_194_304
/** While so many pushed bytes of all streams wait for the store, no stream is read. */
export const MAX_UNSTORED_PUSHED_BYTES = 67_108_864
export const PUSH_WINDOW_BLOCKS = 1_024
/** The blocks that a member was told to take from others and has not answered, on one stream. */
export const MAX_TAKES = 256
export const MAX_PUSH_STREAMS_PER_PEER = 2
export const MAX_PUSH_STREAMS = 16
/**
 * The most blocks in one push; further blocks are fetched. The push's lease lists each block, and this is far below the
 * limit on all leases of a node.
 */
export const MAX_PUSHED_BLOCKS = 65_536
/** A push that is idle for this long gives up its place. It is long because an add from a slow source may pause. */
export const PUSH_IDLE_MS = 120_000
/** After a push its blocks are kept this long for the pin that is to hold them. */
export const LEASE_MS = 600_000
/** Leases that one peer may have at once, those of pushes that have ended included. */
export const MAX_LEASES_PER_PEER = 16

/** The limit per connection and direction: wants, pushes, and room to send refusals. */
export const MAX_STREAMS = 16
/** The time for dialling and negotiating, and the longest silence before the first frame is whole. */
export const OPEN_TIMEOUT_MS = 10_000
/** A push ends if the other side takes no byte, or does not open its window, within this time. */
export const STALL_MS = 20_000
/** The same for answers. A reader under a limit of its line can leave a full socket unread for minutes. */
export const ANSWER_STALL_MS = 600_000
/** A peer whose frame takes longer counts as silent. A block of 1 MiB needs a line of 10 kbit/s for that. */
export const MAX_FRAME_MS = 900_000
/** A stream on which nothing is wanted is closed by its opener, and after twice this by the other side. */
export const IDLE_MS = 15_000
/** A peer that could not be reached is not tried again for so long. */
export const RETRY_MS = 2_000
/** The time that the other side gets to read why it was refused. */
export const REFUSAL_LINGER_MS = 500
/** The most bytes of received blocks that wait to be stored. At the limit the client stops reading. */
export const MAX_UNSTORED_BYTES = 16_777_216
