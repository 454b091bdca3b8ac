/** These limits decide the results of agreed commands, so a release must not change them. */
export const MAX_KEY_BYTES = 1024
export const MAX_VALUE_BYTES = 1_048_576
export const MAX_REQUEST_BYTES = 1_572_864
/** Comparisons, or operations in one branch. As in etcd, a nested transaction gets what its parent leaves. */
export const MAX_OPERATIONS = 128
export const MAX_NESTING = 7
/** The keys that one request may delete, and that one lease may hold. */
export const MAX_DELETED_KEYS = 16_384
/** The keys that one request may change, and that its comparisons may visit. */
export const MAX_TOUCHED_KEYS = 32_768
/** The values that the puts of one request may keep. Each is copied, although the request does not contain it. */
export const MAX_KEPT_BYTES = 4_194_304

export const MAX_KEYS = 500_000
/** The present keys and their values, without history. */
export const MAX_STORE_BYTES = 2_147_483_648
export const MAX_LEASES = 100_000
/** So few entries fit into one node of the state's tree, whichever keys a client chooses. */
export const MAX_SHARED_KEYS = 10_000

export const MAX_HISTORY_REVISIONS = 100_000
export const MAX_HISTORY_EVENTS = 200_000
export const MAX_HISTORY_BYTES = 268_435_456

/** As in etcd, a shorter lease is lengthened so that it outlasts an election. */
export const MIN_LEASE_SECONDS = 2
export const MAX_TTL_SECONDS = 9_000_000_000

/** A larger request is staged in parts of this size, so that each fits into a command. It is a multiple of 4 KiB. */
export const PART_BYTES = 61_440
