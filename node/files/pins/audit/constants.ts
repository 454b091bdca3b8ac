/** Each copy is challenged about once in so long. */
export const PERIOD_MS = 43_200_000
/** Holders that one holder challenges at each visit of a pin: cells of any size challenge each copy about as often. */
export const CHALLENGED_AT_ONCE = 2
/** If there are more pins than this rate allows, a period takes longer. */
export const VISITS_PER_MINUTE = 60
/** The limit on bytes that are read for challenges, both here and at the challenged nodes. */
export const READ_BYTES_PER_MINUTE = 134_217_728
/** Challenges without a valid answer, in a row, before a copy counts as bad. */
export const MISSES = 3
/** A copy that was not proven is challenged again so many times in a period. */
export const RETRIES_PER_PERIOD = 6
/** The limit on copies that wait for a retry. Others wait for their next visit. */
export const MAX_RETRIES = 4_096

/**
 * The limits on copies for which this node's verdicts, and all nodes' verdicts, are kept. The oldest are dropped first.
 */
export const MAX_OWN_VERDICTS = 65_536
export const MAX_FINDINGS = 131_072

/** Challenges that the adder of a single copy computes, and blocks of each; they are read while it waits. */
export const PRECOMPUTED = 32
export const PRECOMPUTED_BLOCKS = 16
export const PRECOMPUTED_BYTES = 4_194_304
/** The limit on pins with precomputed challenges, which take 20 KiB each. */
export const MAX_PRECOMPUTED_PINS = 4_096
/** The limit on a pin's blocks from which those challenges are drawn. */
export const MAX_WALKED_BLOCKS = 262_144

/** Others are asked for their verdicts so often. */
export const POLL_MS = 10_000
/** A member that had no new verdict is asked again only after this time, which is still short beside a period. */
export const QUIET_POLL_MS = 120_000
export const POLL_TIMEOUT_MS = 5_000
/** The number of pages that are requested from one member in a poll. */
export const POLL_PAGES = 16
/** A member that has missed this many polls counts as unreachable. */
export const POLLS_MISSED = 6
