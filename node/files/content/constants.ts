/** Larger blocks are refused everywhere: more than this in one message hangs bitswap. */
export const MAX_BLOCK_BYTES = 2 * 1024 * 1024
/** A whole block and its envelope. At exactly MAX_BLOCK_BYTES `splitMessage` yields empty messages for ever. */
export const MAX_MESSAGE_BYTES = MAX_BLOCK_BYTES + 65_536
/** Blocks asked of all connected peers at once over bitswap, all operations together. */
export const MAX_BROADCASTS = 32
/** Wants kept for one peer of bitswap, so ≤ 128 MiB of blocks in memory for it: twice what an honest node has in flight. */
export const MAX_WANTS_PER_PEER = 2 * MAX_BROADCASTS
/** Bytes that one operation fetches ahead of its reader, by the size of the blocks that it had last. */
export const READ_AHEAD_BYTES = 16 * 1_048_576
/** The bounds of the read-ahead in blocks, whatever their size. */
export const MIN_READ_AHEAD_BLOCKS = 16
export const MAX_READ_AHEAD_BLOCKS = 256
/**
 * An operation may request or hold this many times its read-ahead, because the parts of a directory can come before its
 * remaining entries.
 */
export const MAX_STARTED_FACTOR = 3
/** When nobody answers over bitswap in this time, all are asked again; the time doubles. */
export const REASK_MS = 2_000
/** If a peer sends nothing for this long, another holder is asked too, or everybody if there is no other. */
export const SILENT_HEDGE_MS = 2_000
/** A block that is this late is also requested from another holder, if one is idle. */
export const IDLE_HEDGE_MS = 5_000
/** A peer that was asked and sent nothing for so long is given up for the block. */
export const PEER_SILENCE_MS = 20_000
export const BITSWAP_PROTOCOL = '/ipfs/bitswap/1.2.0'
/** Cancels are collected this long, and Helia has then forgotten the want, too (its own debounce is 10 ms). */
export const CANCEL_DELAY_MS = 25
export const CANCEL_TIMEOUT_MS = 5_000
/** How often a pending ask looks at its peer. */
export const ASK_CHECK_MS = 500
/** How often a reader looks whether everybody has refused its first block. */
export const REFUSAL_CHECK_MS = 100
/** A block that nobody sent in this time is reported as not found. */
export const BLOCK_TIMEOUT_MS = 30_000
/** The earlier trees that one add may build on. Their CIDs travel in its URL. */
export const MAX_BASES = 64
