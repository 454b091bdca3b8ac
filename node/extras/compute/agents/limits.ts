export const MAX_AGENTS = 4096
export const MAX_MEMBERS = 1024
export const MAX_AWAKE = 256
/** The memory of all awake agents together, on a node that has so much to spare. */
export const MAX_AWAKE_BYTES = 536_870_912
/** The instance of an ordinary script stays below this size. */
export const SMALL_INSTANCE_BYTES = 2_097_152
/** The JSON of an agent's settings, or of a reply that the cell keeps. */
export const SMALL_VALUE_BYTES = 3072
/** A sealed entry of the agreed state. */
export const MAX_BOX_BYTES = 4080
/**
 * Bytes of JSON. A value is that of a state key, a message's argument, a timer's data or an effect's parameters. The
 * limit of a step is for what it changes, and also for its reply.
 */
export const LIMITS = { valueBytes: 131_072, stepBytes: 229_376, stateBytes: 524_288 }
export const MAX_STATE_KEYS = 1000
export const MAX_MAIL = 1000
/** The messages that wait for a collective that scales by itself. */
export const MAX_QUEUE = 10_000
export const MAX_TIMERS = 100
export const MAX_OUTBOX = 100
export const MAX_FAILED = 256
export const MAX_STEP_ENTRIES = 100
export const STEP_CPU_MS = 1000
export const STEP_MEMORY_BYTES = 33_554_432
/** The steps or messages in one command. */
export const MAX_BATCH = 256
export const BATCH = { items: MAX_BATCH, bytes: 64_000 }
/** The messages that wait in a node's memory for the cell, or the questions that wait for one agent. */
export const MAX_WAITING_BYTES = 33_554_432
/** The cell remembers the id of a message for this long. */
export const RETRY_WINDOW_MS = 300_000
export const OWNER_TIMEOUT_MS = 5000
/** An owner whose connections have closed is given up sooner than one that is only slow. */
export const DISCONNECTED_TIMEOUT_MS = 2500
