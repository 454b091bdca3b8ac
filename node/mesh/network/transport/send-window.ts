import { MAX_STREAM_WINDOW_BYTES } from '../limits.ts'

/** About what a new TCP connection sends in its first two round trips. */
export const MIN_SEND_WINDOW_BYTES = 32_768
const MAX_SEND_WINDOW_BYTES = 16_777_216
/** Data in flight, in bandwidth-delay products: while no queue has formed, and once one has. */
const PROBING_GAIN = 2
const STEADY_GAIN = 1.3
/** A round trip up to this multiple of the idle one shows no queue. */
const NO_QUEUE_RATIO = 1.15
/** A link with a round trip up to this is a LAN or loopback. Its window never falls below SHORT_LINK_WINDOW_BYTES. */
const SHORT_LINK_MS = 5
const SHORT_LINK_WINDOW_BYTES = 2 * MAX_STREAM_WINDOW_BYTES
/** The further round trips that a marker may take on a link that stalls. TCP needs one for each retransmission. */
const STALL_ROUND_TRIPS = 4

/** What the answer to one marker tells. */
export interface Delivery {
  /** The bytes between this marker and the one before it. */
  bytes: number
  /** The bytes that were in flight when the marker was sent; all of them have arrived now. */
  inFlightBytes: number
  roundTripMs: number
  /** Whether another marker came back in time while this one was under way. */
  followsTimely: boolean
  /** Whether the link has stalled lately, because it lost a packet or because the peer was busy. */
  hasStalled: boolean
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

export function isShortLink(idleRoundTripMs: number): boolean {
  return idleRoundTripMs <= SHORT_LINK_MS
}

/** A queue grows a little with each marker. After a lost packet or a pause of the peer, the round trip time jumps. */
export function isStall(previousMs: number, roundTripMs: number, { idleRoundTripMs, slackMs }: Path): boolean {
  return roundTripMs - previousMs > Math.max((idleRoundTripMs + slackMs) / 2, roundTripMs / 4)
}

/**
 * How many bytes of blocks may be in flight on a connection. The window follows the measured bandwidth-delay product. It
 * fills the link, and it keeps the queue in front of the link, in which every other message waits, to about half a round trip.
 */
export function nextSendWindow(windowBytes: number, delivery: Delivery, path: Path): number {
  const { idleRoundTripMs, slackMs } = path
  const measured = measuredWindow(windowBytes, delivery, path)
  if (isShortLink(idleRoundTripMs)) return Math.max(measured, SHORT_LINK_WINDOW_BYTES)
  if (!delivery.hasStalled) return measured
  // A smaller window does not cure stalls, so they must not push it below the window of an ordinary stream.
  const stalling = { idleRoundTripMs, slackMs: slackMs + STALL_ROUND_TRIPS * (idleRoundTripMs + slackMs) }
  return Math.max(measured, Math.min(measuredWindow(windowBytes, delivery, stalling), MAX_STREAM_WINDOW_BYTES))
}

function measuredWindow(windowBytes: number, delivery: Delivery, path: Path): number {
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
