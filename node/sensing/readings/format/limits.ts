/** A hundred years. */
export const MAX_KEEP_S = 3_155_760_000
