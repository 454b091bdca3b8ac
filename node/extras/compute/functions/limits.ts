// docs/extras/functions.md, "Limits", explains these.
const MIB = 2 ** 20

export const CPU_MS = 1000
export const MAX_CPU_MS = 30_000
/** An open request earns this share of the time that passes as further processor time. */
export const CPU_SHARE = 0.05
/** Compiling a script and running its top level do not count towards a request. */
export const LOAD_CPU_MS = 5000
export const MEMORY_BYTES = 64 * MIB
export const MAX_BODY_BYTES = 16 * MIB
export const MAX_HEADER_BYTES = 32_768
/** A response leaves the script in pieces of this size. */
export const PIECE_BYTES = 262_144
export const MAX_KEPT_VERSIONS = 10
export const MAX_FUNCTIONS = 256
export const MAX_ASSETS = 2000
export const PART_BYTES = 4000
export const PARTS_AT_ONCE = 16
export const MAX_PARTS = 272

export const LIMITS = {
  open: 256,
  openPerFunction: 128,
  openPerAddress: 32,
  /** For the head of a response, for each of its pieces, and for `waitUntil` after its end. */
  stallMs: 30_000,
  durationMs: 3_600_000,
}
export type Limits = typeof LIMITS
