import { DEAD_AFTER_MS, PING_INTERVAL_MS } from '../limits.ts'

/** A watched connection is pinged when nothing has arrived on it for this long. */
const QUIET_MS = 1_500
/** Between the members of a quiet cell, whose heartbeats come every 3 s, it takes this long, or bytes that get no answer. */
const RESTING_MS = 4_000
const UNANSWERED_MS = 1_000
/** A ping that has no answer after this time and four round trips makes its connection suspect. */
const TIMEOUT_MS = 2_000
const TIMEOUT_ROUND_TRIPS = 4
/** A peer that wakes from a stall reads all its sockets well within this time. */
const GRACE_MS = 1_000

/** What is known about one connection. Times are milliseconds on a clock that stops while this process does not run. */
export interface LinkHealth {
  /** When bytes last arrived. */
  heardAt: number
  /** When bytes were first sent after that. */
  askedAt?: number | undefined
  /** When the last ping was sent. */
  pingedAt: number
  isPingOpen: boolean
  roundTripMs: number
  /** When another connection to the same peer first showed that the peer runs while this one is silent. */
  outlivedAt: number | undefined
}

/** `suspect` asks for a second connection to the peer. Only `dead` ends a connection. */
export type LinkVerdict = 'alive' | 'ping' | 'suspect' | 'dead'

/** @returns for how long a ping has been open without any byte arriving; a ping may wait behind other data */
function silenceMs({ isPingOpen, pingedAt, heardAt }: LinkHealth, now: number): number {
  return isPingOpen ? now - Math.max(pingedAt, heardAt) : 0
}

function silenceLimitMs({ roundTripMs }: LinkHealth): number {
  return TIMEOUT_MS + TIMEOUT_ROUND_TRIPS * roundTripMs
}

export function isSuspect(link: LinkHealth, now: number): boolean {
  return silenceMs(link, now) >= silenceLimitMs(link)
}

/** @returns whether the peer has spoken on `other` at a time when it should long have answered on `link` */
export function isOutlived(link: LinkHealth, other: LinkHealth): boolean {
  return silenceMs(link, other.heardAt) >= silenceLimitMs(link) / 2
}

/**
 * Silence alone cannot tell a dead connection from a busy peer, so it takes DEAD_AFTER_MS to end a connection. A peer that
 * answers on another connection is not busy, and then the silent one ends at once.
 *
 * @param isWatched - whether a failure of this connection must be noticed within seconds
 * @param mayRest - whether that may take a little longer while nothing is sent
 */
export function judgeLink(link: LinkHealth, now: number, isWatched: boolean, mayRest = false): LinkVerdict {
  if (silenceMs(link, now) >= DEAD_AFTER_MS) return 'dead'
  if (isSuspect(link, now)) return now - (link.outlivedAt ?? now) >= GRACE_MS ? 'dead' : 'suspect'
  if (link.isPingOpen) return 'alive'
  const quietMs = mayRest && now - (link.askedAt ?? now) < UNANSWERED_MS ? RESTING_MS : QUIET_MS
  const isDue = now - link.pingedAt >= PING_INTERVAL_MS || (isWatched && now - link.heardAt >= quietMs)
  return isDue ? 'ping' : 'alive'
}
