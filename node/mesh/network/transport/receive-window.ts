/** A window doubles when half of it is used within this many round trips, as in @libp2p/yamux and in Go's yamux. */
const FAST_ROUND_TRIPS = 4
/** Beyond the ordinary maximum a window costs budget, so it doubles only while it is what limits the sender. */
const LIMITING_ROUND_TRIPS = 2
/** A large window is halved when half of it takes this many round trips, and at least SLOW_MS. */
const SLOW_ROUND_TRIPS = 16
const SLOW_MS = 1_000

export interface WindowUse {
  windowBytes: number
  /** How long it took to use half of the window. */
  elapsedMs: number
  roundTripMs: number
}

/**
 * @param ordinaryBytes - the largest window that costs no budget
 * @returns the receive window that a stream should have next
 */
export function wantedWindow({ windowBytes, elapsedMs, roundTripMs }: WindowUse, ordinaryBytes: number): number {
  if (windowBytes < ordinaryBytes)
    return elapsedMs <= FAST_ROUND_TRIPS * roundTripMs ? Math.min(2 * windowBytes, ordinaryBytes) : windowBytes
  if (elapsedMs < LIMITING_ROUND_TRIPS * roundTripMs) return 2 * windowBytes
  const isSlow = elapsedMs > Math.max(SLOW_MS, SLOW_ROUND_TRIPS * roundTripMs)
  return isSlow ? Math.max(ordinaryBytes, Math.ceil(windowBytes / 2)) : windowBytes
}

/** Bytes of receive window beyond the ordinary maximum. The budget of a connection draws on that of the node. */
export class WindowBudget {
  readonly #parent: WindowBudget | undefined
  #freeBytes: number

  constructor(bytes: number, parent?: WindowBudget) {
    this.#freeBytes = bytes
    this.#parent = parent
  }

  /** Takes as many of `bytes` as are free, or gives bytes back if the number is negative. @returns the change */
  take(bytes: number): number {
    const allowed = Math.min(bytes, this.#freeBytes)
    const taken = this.#parent?.take(allowed) ?? allowed
    this.#freeBytes -= taken
    return taken
  }
}
