import type { BigIntStats } from 'node:fs'

/** The content of an entry whose file the node has placed (`placed-files.ts`) has one byte for each such step, and one more. */
export const PLACED_STEP_BYTES = 1_048_576

/** Shows that the node and the caller see the same directory under a path. */
export const identityOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`
