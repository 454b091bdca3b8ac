import { MAX_RATE, PROMISE_MS, type ClockState, type Exchange } from '../../../../protocols/time/index.ts'
import {
  agreedBounds,
  agreedCourse,
  FAR_MS,
  followingBounds,
  followingCourse,
  joinedOnly,
  joiningCourse,
  type Bounds,
  type ClockCorrection,
  type Reading,
} from './course.ts'
import { clamp, timeAt, type Line } from './line.ts'
import { PeerClock } from './peer-clock.ts'
import { Promises } from './promises.ts'
import type { Group } from './votes.ts'

/** The bounds of a round hold for this long. The rest of a promise is the age up to which an answer counts. */
const VALID_MS = PROMISE_MS / 2
/** Without a quorum the bounds widen at this rate. */
const HOLDOVER_DRIFT = 200e-6
const MIN_LEEWAY_MS = 0.01
/** Limits of the leeway that is kept for corrections like the recent ones. */
const [FIRST_USUAL_MS, MAX_USUAL_MS] = [2, 20]
/** A node that has listened in vain for this long shows the time of its machine. */
const TIMEOUT_MS = 10_000

/** Whose clocks count. */
export interface Roster {
  /** The validators of each operator, by peer id. */
  readonly operators: readonly { readonly weight: number; readonly validators: readonly string[] }[]
  /** For a node that is no validator, the validators of its own cell. */
  readonly leaders: readonly string[]
}

/** This machine's clocks at one moment. */
export interface Moment {
  monotonic: number
  host: number
  /** The most by which `host` differs from UTC, or `Infinity` if nobody vouches for it. */
  hostErrorMs: number
}

interface Peer {
  clock: PeerClock
  state: ClockState
  askedAt: number
}

/** Keeps a node's estimate of mesh time, and its bounds. It has no clock and no I/O, so a test can run it in virtual time. */
export class Discipline {
  readonly #self: string
  readonly #peers = new Map<string, Peer>()
  readonly #promises = new Promises()
  #line: Line
  #pull = 0
  #hasJoined = false
  #listeningSince: number
  #leewayMs = 0
  #usualMs = FIRST_USUAL_MS
  /** The last bounds that a quorum gave, with the line to which they are relative. */
  #measured: (Bounds & { line: Line; until: number }) | undefined

  constructor(self: string, { monotonic, host }: Moment) {
    this.#self = self
    this.#line = { at: monotonic, time: host, rate: 0 }
    this.#listeningSince = monotonic
  }

  get line(): Line {
    return this.#line
  }

  /** Whether the line comes from the mesh, and not only from this machine's clock. */
  get hasJoined(): boolean {
    return this.#hasJoined
  }

  stateAt(now: number): 'listening' | 'in step' | 'holdover' {
    if (this.#measured === undefined) return 'listening'
    return now <= this.#measured.until ? 'in step' : 'holdover'
  }

  boundsAt(now: number): Bounds {
    if (this.#measured === undefined) return { boundMs: Infinity, utcBoundMs: Infinity }
    const { line, until, boundMs, utcBoundMs } = this.#measured
    const growth = Math.abs(timeAt(this.#line, now) - timeAt(line, now)) + HOLDOVER_DRIFT * Math.max(0, now - until)
    return { boundMs: boundMs + growth, utcBoundMs: utcBoundMs + growth }
  }

  /** The answer to a peer. It is a promise, which later corrections keep. */
  tell({ monotonic, host, hostErrorMs }: Moment): ClockState {
    if (this.#hasJoined) this.#promises.make(this.#line, this.#leewayMs, monotonic)
    const { boundMs, utcBoundMs } = this.boundsAt(monotonic + VALID_MS / 2)
    return {
      at: monotonic,
      time: timeAt(this.#line, monotonic),
      rate: this.#line.rate,
      leewayMs: this.#hasJoined ? this.#leewayMs : null,
      boundMs: finiteOrNull(boundMs),
      host,
      hostErrorMs: finiteOrNull(hostErrorMs),
      utcBoundMs: finiteOrNull(utcBoundMs),
    }
  }

  /** @param askedAt - a moment before the peer was asked for its state */
  hear(peerId: string, exchanges: readonly Exchange[], state: ClockState, askedAt: number): void {
    const clock = this.#peers.get(peerId)?.clock ?? new PeerClock()
    if (clock.add(exchanges)) this.#peers.set(peerId, { clock, state, askedAt })
  }

  /** Forgets all measurements, because the machine may have been suspended since they were made. */
  listenAgain(now: number): void {
    this.#peers.clear()
    this.#hasJoined = false
    this.#measured = undefined
    this.#listeningSince = now
  }

  /** Lets the next correction be as large as it needs to be. */
  breakPromises(): void {
    this.#promises.clear()
  }

  /** Corrects the line by what the peers have said, and computes the bounds. It ends each round. */
  steer(moment: Moment, roster: Roster): void {
    const { monotonic: now, host } = moment
    const known = new Set(roster.operators.flatMap(({ validators }) => validators))
    for (const peerId of this.#peers.keys()) if (!known.has(peerId)) this.#peers.delete(peerId)
    const course = known.size === 1 && known.has(this.#self) ? this.#alone(moment) : this.#courseOf(moment, roster)
    if (course !== undefined) this.#follow(course, now)
    else if (this.#hasJoined) this.#follow({ offset: 0, rate: this.#line.rate - this.#pull, pull: 0 }, now)
    else if (now - this.#listeningSince > TIMEOUT_MS) this.#line = { at: now, time: host, rate: 0 }
    const leaders = this.#leaders(moment, roster)
    const bounds = leaders.length > 0 ? followingBounds(leaders) : agreedBounds(this.#groups(moment, roster))
    if (this.#hasJoined && Number.isFinite(bounds.boundMs))
      this.#measured = { ...bounds, line: this.#line, until: now + VALID_MS }
  }

  /** @returns undefined if the peer has not answered lately */
  readingOf(peerId: string, now: number): (Reading & { delayMs: number }) | undefined {
    const peer = this.#peers.get(peerId)
    if (peer === undefined || now + VALID_MS > peer.askedAt + PROMISE_MS) return undefined
    const { clock, state } = peer
    const { rate, leewayMs, hostErrorMs } = state
    const own = timeAt(this.#line, now)
    const meshOffset = (offset: number): number => timeAt(state, now + offset) - own
    const hostOffset = (offset: number): number => state.host + (now + offset - state.at) - own
    const estimate = clock.offsetAt(now)
    const [low, high] = clock.rangeOver(now, now + VALID_MS, (rate - this.#line.rate) / (1 + rate))
    const [hostLow, hostHigh] = clock.rangeOver(now, now + VALID_MS, -this.#line.rate)
    return {
      hasJoined: leewayMs !== null,
      offset: meshOffset(estimate),
      range: [meshOffset(low) - (leewayMs ?? Infinity), meshOffset(high) + (leewayMs ?? Infinity)],
      rate: clock.skew + rate,
      skew: clock.skew,
      host: hostOffset(estimate),
      utc: [hostOffset(hostLow) - (hostErrorMs ?? Infinity), hostOffset(hostHigh) + (hostErrorMs ?? Infinity)],
      boundMs: state.boundMs ?? Infinity,
      utcBoundMs: state.utcBoundMs ?? Infinity,
      delayMs: clock.delayMs,
    }
  }

  /** The only validator of a mesh has nobody to agree with, so its machine's clock is the mesh time. */
  #alone({ monotonic, host }: Moment): ClockCorrection {
    return { offset: host - timeAt(this.#line, monotonic), rate: 0, pull: 0 }
  }

  #courseOf(moment: Moment, roster: Roster): ClockCorrection | undefined {
    const leaders = this.#leaders(moment, roster)
    if (leaders.length > 0) return followingCourse(leaders)
    const groups = this.#groups(moment, roster)
    return this.#hasJoined ? agreedCourse(joinedOnly(groups)) : joiningCourse(groups)
  }

  #follow({ offset, rate, pull }: ClockCorrection, now: number): void {
    const current = this.#line
    const wanted = { at: now, time: timeAt(current, now) + offset, rate: clamp(rate, -MAX_RATE, MAX_RATE) }
    // A promise from before a suspend has expired in fact, although the monotonic clock does not show it.
    if (!this.#hasJoined && Math.abs(offset) > FAR_MS) this.#promises.clear()
    const line = this.#promises.approach(current, wanted, now)
    const needed = this.#hasJoined ? distance(current, wanted, now) : FIRST_USUAL_MS
    this.#usualMs = clamp(needed, 0.7 * this.#usualMs, MAX_USUAL_MS)
    this.#leewayMs = MIN_LEEWAY_MS + 1.5 * this.#usualMs + 2 * distance(line, wanted, now)
    // While promises hold the node back, only a part of the change in the pull has taken effect.
    const share = wanted.rate === current.rate ? 1 : (line.rate - current.rate) / (wanted.rate - current.rate)
    this.#pull += share * (pull - this.#pull)
    this.#line = line
    this.#hasJoined = true
  }

  #leaders({ monotonic }: Moment, { leaders }: Roster): Reading[] {
    const readings = leaders.flatMap((peerId) => this.readingOf(peerId, monotonic) ?? [])
    return readings.filter(({ hasJoined, boundMs }) => hasJoined && Number.isFinite(boundMs))
  }

  #groups(moment: Moment, { operators }: Roster): Group<Reading>[] {
    const read = (peerId: string) =>
      peerId === this.#self ? this.#own(moment) : this.readingOf(peerId, moment.monotonic)
    return operators.map(({ weight, validators }) => ({ weight, members: validators.map(read) }))
  }

  #own({ monotonic, host, hostErrorMs }: Moment): Reading {
    const { rate } = this.#line
    const offset = host - timeAt(this.#line, monotonic)
    const error = hostErrorMs + Math.abs(rate) * VALID_MS
    const times = {
      offset: 0,
      range: [0, 0],
      rate,
      skew: 0,
      host: offset,
      utc: [offset - error, offset + error],
    } as const
    return { hasJoined: this.#hasJoined, ...times, ...this.boundsAt(monotonic) }
  }
}

/** The most by which two lines differ during a promise that begins now. */
function distance(one: Line, other: Line, now: number): number {
  return Math.max(...[now, now + PROMISE_MS].map((moment) => Math.abs(timeAt(one, moment) - timeAt(other, moment))))
}

export function finiteOrNull(value: number): number | null {
  return Number.isFinite(value) ? value : null
}
