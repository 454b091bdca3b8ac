/** Printable ASCII only, so that string order, byte order and a database's order are one order. */
export const MAX_KEY_CHARS = 640
export const MAX_VALUE_BYTES = 4096
/**
 * A node's run of keys is geometric with p = 1/16, so more than 400 keys of the greatest size are practically
 * impossible.
 */
export const MAX_BLOCK_BYTES = 2_097_152
/**
 * Whoever chooses keys can put them all into one node, so feature maps stop at this size. The rest of a block is left
 * for the core's records in the same node.
 */
export const MAX_FEATURE_NODE_BYTES = 1_572_864
/**
 * The limit on entries in one state, outside the annex: ten million pins, with room for claims and for the maps of
 * features. It never changes, because `state-limit-raise` writes it into the state.
 */
export const MAX_ENTRIES = 16_777_216
/** The limit of the commands up to version 5. It applies until the cell agrees on `state-limit-raise`. */
export const INITIAL_MAX_ENTRIES = 1_310_720

/**
 * This key has the highest layer, so it divides the tree in two. The keys that begin with it form a subtree of their
 * own, the annex, of which a proof of any other key shows only the hash. The annex has its own limits.
 */
export const DIVIDER = '~'
export const MAX_ANNEX_KEY_CHARS = 3136
/** Ten million keys, each with rows for its value, its lease and its deadline. */
export const MAX_ANNEX_ENTRIES = 67_108_864

export const MAX_COMMAND_BYTES = 65_536
/** The encoded value that a command returns. */
export const MAX_RETURNED_BYTES = 1024
/** Entries that one command may add to the state. */
export const MAX_GROWTH = 128
/** The limits of one feature's map: its number of keys, and the total bytes of keys and values. */
export const MAX_FEATURE_KEYS = 131_072
export const MAX_FEATURE_BYTES = 33_554_432
/** Members of one cell at a time: each is a voter or on the way to be one. */
export const MAX_MEMBERS = 64
/** The grants of the right `issue` that `member-grant-issue` allows, and that one answer to a peer lists. */
export const MAX_GRANTS = 1000
/** Labels of one member. */
export const MAX_LABELS = 64
/** As in the admission exchange. */
export const MAX_CERTIFICATE_BYTES = 1024
export const MAX_TICKET_USES = 256
/** A redeemer that crashed before it had stored its certificate may ask again this long after the ticket's end. */
export const REDEMPTION_GRACE_MS = 7 * 86_400_000
/** Redemptions forgotten with one command, so that no command is long. */
export const MAX_FORGOTTEN_AT_ONCE = 64

/** Pins in one command, so that no command is long. */
export const MAX_PINS_AT_ONCE = 32
export const MAX_EXPIRED_AT_ONCE = 64
/** A hash of 128 bytes in base32 fits. */
export const MAX_PIN_CID_CHARS = 240
/** The parts of a pin together stay under MAX_VALUE_BYTES. */
export const MAX_METADATA_KEYS = 16
export const MAX_METADATA_BYTES = 1024
export const MAX_ORIGINS = 8
export const MAX_ORIGINS_CHARS = 1536

/** The limits on remembered sessions and on results per session. With the longest results they take about 70 MB. */
export const MAX_SESSIONS = 128
export const SESSION_WINDOW = 512
/**
 * A session's recency is recorded once in this many entries, because exact order would double every command's writes.
 */
export const RECENCY_STEP = 1024

/** The state after each such index is kept for a checkpoint to compare with. */
export const CHECKPOINT_INTERVAL = 4096
export const KEPT_MARKS = 4

/** Every node of the mesh may fetch the new names of a cell, so their number has a limit. */
export const MAX_RENAMED = 4096
