/** These limits decide the results of agreed commands, so a release must not change them. */
export const MAX_KEY_BYTES = 1024
export const MAX_VALUE_BYTES = 1_572_864
export const MAX_REQUEST_BYTES = 1_638_400
/** Comparisons, or operations in one branch. As in etcd, a nested transaction gets what its parent leaves. */
export const MAX_OPERATIONS = 128
export const MAX_NESTING = 7
/** The keys that one lease may hold. */
export const MAX_LEASE_KEYS = 16_384
/** The keys that one request may change at once, and that its comparisons may visit. */
export const MAX_TOUCHED_KEYS = 32_768
/** The values that the puts of one request may keep. Each is copied, although the request does not contain it. */
export const MAX_KEPT_BYTES = 4_194_304

export const MAX_KEYS = 10_000_000
/** The default quota for the present keys and their values, without history. */
export const MAX_STORE_BYTES = 8_589_934_592
export const MAX_QUOTA_BYTES = 34_359_738_368
export const MAX_LEASES = 100_000
/** So few entries fit into one node of the state's tree, whichever keys a client chooses. */
export const MAX_SHARED_KEYS = 10_000

/** A store can be advanced up to this revision, which leaves half of the safe integers for its writes. */
export const MAX_ADVANCED_REVISION = 2 ** 52
export const MAX_HISTORY_REVISIONS = 100_000
export const MAX_HISTORY_EVENTS = 200_000
export const MAX_HISTORY_BYTES = 268_435_456

/** As in etcd, a shorter lease is lengthened so that it outlasts an election. */
export const MIN_LEASE_SECONDS = 2
export const MAX_TTL_SECONDS = 9_000_000_000

/** A larger request is staged in parts of this size, so that each fits into a command. It is a multiple of 4 KiB. */
export const PART_BYTES = 61_440
/** The requests that share one command. */
export const MAX_BATCH = 256

/** The limits that differ between the versions of the commands. */
export interface Limits {
  readonly valueBytes: number
  readonly requestBytes: number
  readonly keys: number
  readonly storeBytes: number
  /** The keys that one request deletes one by one. */
  readonly deletedAtOnce: number
  /** Whether a larger deletion hides its keys until they are swept. Otherwise it is refused. */
  readonly hidesKeys: boolean
}

export const LIMITS_V5: Limits = {
  valueBytes: 1_048_576,
  requestBytes: 1_572_864,
  keys: 500_000,
  storeBytes: 2_147_483_648,
  deletedAtOnce: 16_384,
  hidesKeys: false,
}

export const LIMITS: Limits = {
  valueBytes: MAX_VALUE_BYTES,
  requestBytes: MAX_REQUEST_BYTES,
  keys: MAX_KEYS,
  storeBytes: MAX_STORE_BYTES,
  deletedAtOnce: 2048,
  hidesKeys: true,
}
