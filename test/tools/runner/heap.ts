/**
 * A worker holds the whole product, so each full collection is costly, and V8 starts one for every few dozen megabytes of
 * buffers. These flags trade memory for fewer collections. They do not suit tests that limit the resident memory.
 */
const FLAGS = ['external-memory-accounted-in-global-limit', 'initial-old-space-size=768', 'single-threaded-gc']

/** Flags for mocha. Another version of Node may refuse them. */
export const LARGE_HEAP = process.version.startsWith('v24.') ? FLAGS.flatMap((flag) => ['--node-option', flag]) : []
