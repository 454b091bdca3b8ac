export const MAX_AGENTS = 4096
export const MAX_MEMBERS = 1024
export const MAX_AWAKE = 256
/** The memory of all awake agents together, on a node that has so much to spare. */
export const MAX_AWAKE_BYTES = 536_870_912
/** The instance of an ordinary script stays below this size. */
export const SMALL_INSTANCE_BYTES = 2_097_152
/** The JSON of a state value, a message's argument, a timer's data, an effect's parameters or an agent's settings. */
export const MAX_VALUE_BYTES = 3072
/** A sealed entry of the agreed state. */
export const MAX_BOX_BYTES = 4080
export const MAX_STATE_BYTES = 131_072
export const MAX_STATE_KEYS = 1000
export const MAX_MAIL = 1000
export const MAX_TIMERS = 100
export const MAX_OUTBOX = 100
export const MAX_FAILED = 256
/** What one step may change, and the size of its reply. */
export const MAX_STEP_BYTES = 49_152
export const MAX_STEP_ENTRIES = 100
export const STEP_CPU_MS = 1000
export const STEP_MEMORY_BYTES = 33_554_432
/** The steps or messages in one command. */
export const MAX_BATCH = 256
/** The cell remembers the id of a message for this long. */
export const RETRY_WINDOW_MS = 300_000
export const OWNER_TIMEOUT_MS = 5000
