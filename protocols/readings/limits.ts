/** A hundred years. */
export const MAX_KEEP_S = 3_155_760_000
/** A double holds every microsecond up to this time, in the year 2255. */
export const LAST_US = 9e15
