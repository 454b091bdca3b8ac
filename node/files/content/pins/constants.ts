/** Bytes of one pin that are fetched at once, by the size of the blocks that it had last. */
export const PIN_AHEAD_BYTES = 33_554_432
/** The limit on bytes that all pins together have in flight. */
export const PIN_ROOM_BYTES = 100_663_296
/** A block that has not arrived after this time stops counting against that limit, because some never arrive. */
export const PIN_ROOM_STALL_MS = 1_000
/** The bounds in blocks, whatever their size. Many blocks share one sync of the disk. */
export const MIN_PIN_CONCURRENCY = 32
export const MAX_PIN_CONCURRENCY = 128
/** The blocks in flight form so many runs, so that one arrives while others are being stored and counted. */
export const RUNS_AT_ONCE = 4
/** The most pins of one block that are taken as one unit. */
export const MAX_UNIT_PINS = 64
/** After this time each pin of a unit goes on by itself, so that it shows its progress and does not count as stalled. */
export const UNIT_MS = 1_000
/** A unit reads its stored blocks all at once, so it takes only those up to this size. */
export const SMALL_LEAF_BYTES = 262_144
/** A pin in the background takes so many blocks at a time, and rests after each: at most 200 a second. */
export const BACKGROUND_PIN_CONCURRENCY = 8
export const BACKGROUND_PIN_REST_MS = 40
/**
 * The limit on links from the root to a block. Depth costs the walk no memory, but an endless chain must be stopped.
 */
const MAX_DAG_DEPTH = 1_048_576
/** Links that one pin follows, repeated ones too, so its blocks and its rows on disk are fewer than this. */
const MAX_DAG_LINKS = 16_777_216
/** A pin of fewer blocks keeps a row for each, which costs less than making parts of them. */
const MIN_SHARED_BLOCKS = 64
export const PIN_LIMITS = { depth: MAX_DAG_DEPTH, links: MAX_DAG_LINKS, sharedBlocks: MIN_SHARED_BLOCKS }
/** A pin of more blocks keeps its rows too, because listing the blocks of parts takes about 100 bytes of memory for each. */
export const MAX_SHARED_BLOCKS = 2_097_152
/** A block borrows its leaves if so many of them are counted already. */
export const MIN_BORROWED_LEAVES = 16
/** So many leaves of a block are looked up first. If none of them is counted, it borrows no leaf. */
export const SAMPLED_LEAVES = 8
/** The links that one step moves into parts, or releases. */
export const MAX_STEP_LINKS = 4096
/** The end of a pin waits for pins that have begun within this time, because they may be about to borrow its parts. */
export const SUCCESSOR_WAIT_MS = 5000
/** Links of one block. A block of 2 MiB has room for 52 000 links with a sha2-256 digest. */
export const MAX_BLOCK_LINKS = 65_536
/** Bytes of a digest: twice that of the longest hash in use. A digest is a part of the index's keys. */
export const MAX_DIGEST_BYTES = 128
/** Blocks over this are decoded one at a time: their links may take 50 times their bytes. */
export const WIDE_BLOCK_BYTES = 32_768
/** Wanted blocks that wait in memory; the others wait on disk. */
export const MAX_WAITING_BLOCKS = 4096
/** Rows that a step of unpin, verify or a walk reads at once. */
export const PAGE_ROWS = 1024
/** Writes after which a batch takes no further step. */
export const MAX_BATCH_WRITES = 8192
/** Steps of one batch, whose rows are read before the first of them. */
export const MAX_BATCH_STEPS = 512
/** A step that may wait shares the sync of the next step that arrives within this time. */
export const STEP_WAIT_MS = 50
/** Rows that are read at once; more would keep the readers of blocks waiting. */
export const READS_AT_ONCE = 128
/** After this many blocks, gc pauses for as long as they took, so that readers have the disk half of the time. */
export const GC_PAGE_BLOCKS = 64
/** The page size while others are reading, because a larger page delays them for longer. */
export const GC_PAGE_BLOCKS_BUSY = 8
/** Blocks under leases, of all leases together (about 100 bytes each); a lease beyond it holds every block. */
export const MAX_LEASED_BLOCKS = 262_144
