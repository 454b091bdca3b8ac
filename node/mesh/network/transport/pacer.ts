import { allowedRoundTripMs, isShortLink, isStall, MIN_SEND_WINDOW_BYTES, nextSendWindow } from './send-window.ts'

/** The ids of markers begin here, far above those of the muxer's own pings. */
const FIRST_MARKER_ID = 0x8000_0000
const MARKERS_PER_WINDOW = 8
const MIN_MARKER_BYTES = 8_192
/** After this long without blocks, a long link is measured from the start, as TCP does. */
const IDLE_MS = 5_000
/** A transfer lets the link run empty this often, to measure its idle round trip again: routes and other traffic change. */
const REMEASURE_MS = 10_000
/** A stall is remembered for this many round trips. */
const STALL_MEMORY_ROUND_TRIPS = 8

export interface PacerInit {
  /** Sends a yamux ping. Every yamux peer answers it after it has read all that was sent before. */
  ping(id: number): void
  /** The queueing delay that blocks may cause on this connection now. */
  slackMs(): number
  now?: () => number
}

interface Marker {
  id: number
  bytes: number
  inFlightBytes: number
  sentAt: number
}

/**
 * Limits the blocks that are in flight on one connection (send-window.ts).
 *
 * All streams share one TCP connection, and what has been written to its socket cannot be overtaken. So blocks wait in
 * their own streams, and pings between them, the markers, tell how much has arrived and how long it took.
 */
export class Pacer {
  readonly #init: Required<PacerInit>
  readonly #markers: Marker[] = []
  /** In the order in which they get their turn. */
  readonly #waiting = new Set<() => void>()
  #windowBytes = MIN_SEND_WINDOW_BYTES
  #inFlightBytes = 0
  #unmarkedBytes = 0
  #markerCount = 0
  #idleRoundTripMs = Infinity
  #measuredAt = -Infinity
  #sentAt = -Infinity
  #timelyAt = -Infinity
  #lastRoundTripMs = Infinity
  #stalledAt = -Infinity

  constructor(init: PacerInit) {
    this.#init = { now: () => performance.now(), ...init }
  }

  /** @returns how many bytes may be sent next; at 0, `wake` is called when there may be room again */
  room(wake: () => void): number {
    const now = this.#init.now()
    if (now - this.#measuredAt >= REMEASURE_MS || now - this.#sentAt >= IDLE_MS) {
      if (this.#markers.length > 0) return this.#wait(wake)
      this.#remeasure(now)
    }
    const free = this.#windowBytes - this.#inFlightBytes
    return free > 0 ? Math.min(free, this.#markerBytes()) : this.#wait(wake)
  }

  /** A stream that has sent something goes to the back of the line. */
  sent(bytes: number, wake: () => void): void {
    this.#waiting.delete(wake)
    this.#sentAt = this.#init.now()
    this.#inFlightBytes += bytes
    this.#unmarkedBytes += bytes
    if (this.#unmarkedBytes >= this.#markerBytes()) this.#mark()
  }

  forget(wake: () => void): void {
    this.#waiting.delete(wake)
  }

  /** @returns whether this was the answer to the oldest marker; any other answer is for the muxer to judge */
  answered(id: number): boolean {
    const [marker] = this.#markers
    if (marker?.id !== id) return false
    this.#markers.shift()
    const now = this.#init.now()
    const roundTripMs = now - marker.sentAt
    this.#idleRoundTripMs = Math.min(this.#idleRoundTripMs, roundTripMs)
    this.#inFlightBytes -= marker.bytes
    const path = { idleRoundTripMs: this.#idleRoundTripMs, slackMs: this.#init.slackMs() }
    const followsTimely = this.#timelyAt > marker.sentAt
    if (roundTripMs <= allowedRoundTripMs(path)) this.#timelyAt = now
    if (isStall(this.#lastRoundTripMs, roundTripMs, path)) this.#stalledAt = now
    this.#lastRoundTripMs = roundTripMs
    const hasStalled = now - this.#stalledAt < STALL_MEMORY_ROUND_TRIPS * allowedRoundTripMs(path)
    this.#windowBytes = nextSendWindow(this.#windowBytes, { ...marker, roundTripMs, followsTimely, hasStalled }, path)
    for (const wake of this.#waiting) wake()
    return true
  }

  #wait(wake: () => void): 0 {
    this.#waiting.add(wake)
    if (this.#markers.length === 0) this.#mark()
    return 0
  }

  /** No marker is under way, so the next one travels ahead of all blocks. */
  #remeasure(now: number): void {
    // A whole window at once would be a burst that other messages wait behind.
    const startsAfresh = now - this.#sentAt >= IDLE_MS && !isShortLink(this.#idleRoundTripMs)
    this.#windowBytes = Math.max(MIN_SEND_WINDOW_BYTES, startsAfresh ? 0 : Math.floor(this.#windowBytes / 2))
    this.#measuredAt = this.#sentAt = now
    this.#idleRoundTripMs = Infinity
    this.#inFlightBytes = this.#unmarkedBytes = 0
    this.#mark()
  }

  #markerBytes(): number {
    return Math.max(MIN_MARKER_BYTES, Math.floor(this.#windowBytes / MARKERS_PER_WINDOW))
  }

  #mark(): void {
    const id = FIRST_MARKER_ID + (this.#markerCount++ % FIRST_MARKER_ID)
    this.#markers.push({ id, bytes: this.#unmarkedBytes, inFlightBytes: this.#inFlightBytes, sentAt: this.#init.now() })
    this.#unmarkedBytes = 0
    this.#init.ping(id)
  }
}
