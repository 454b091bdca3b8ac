/** About what a new TCP connection sends in its first two round trips. */
export const MIN_SEND_WINDOW_BYTES = 32_768
const MAX_SEND_WINDOW_BYTES = 16_777_216
/** Data in flight, in bandwidth-delay products: while no queue has formed, and once one has. */
const PROBING_GAIN = 2
const STEADY_GAIN = 1.3
/** A round trip up to this multiple of the idle one shows no queue. */
const NO_QUEUE_RATIO = 1.15

/** What the answer to one marker tells. */
export interface Delivery {
  /** The bytes between this marker and the one before it. */
  bytes: number
  /** The bytes that were in flight when the marker was sent; all of them have arrived now. */
  inFlightBytes: number
  roundTripMs: number
  /** Whether another marker came back in time while this one was under way. */
  followsTimely: boolean
}

export interface Path {
  /** The round trip time of the connection when nothing is queued on it. */
  idleRoundTripMs: number
  /** The queueing delay that is allowed in any case; it also absorbs jitter. */
  slackMs: number
}

/** A marker that takes longer than this has waited in too long a queue. */
export function allowedRoundTripMs({ idleRoundTripMs, slackMs }: Path): number {
  return STEADY_GAIN * idleRoundTripMs + slackMs
}

/**
 * How many bytes of blocks may be in flight on a connection. The window follows the measured bandwidth-delay product. It
 * fills the link, and it keeps the queue in front of the link, in which every other message waits, to about half a round trip.
 */
export function nextSendWindow(windowBytes: number, delivery: Delivery, path: Path): number {
  const { bytes, inFlightBytes, roundTripMs, followsTimely } = delivery
  const { idleRoundTripMs, slackMs } = path
  const allowedMs = allowedRoundTripMs(path)
  // A lost packet or a pause of the peer delays markers too. Only a delay that lasts a whole round trip is a queue.
  if (roundTripMs > allowedMs && followsTimely) return windowBytes
  if (roundTripMs > allowedMs)
    return Math.max(MIN_SEND_WINDOW_BYTES, Math.floor(windowBytes - bytes * (1 - allowedMs / roundTripMs)))
  const hasQueue = roundTripMs > NO_QUEUE_RATIO * idleRoundTripMs + slackMs / 2
  const fillMs = hasQueue ? allowedMs : PROBING_GAIN * idleRoundTripMs + slackMs
  const wanted = Math.min((inFlightBytes / Math.max(roundTripMs, 1)) * fillMs, windowBytes + 2 * bytes)
  return Math.floor(Math.min(Math.max(windowBytes, wanted), MAX_SEND_WINDOW_BYTES))
}
