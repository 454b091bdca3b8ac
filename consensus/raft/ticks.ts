import { MESSAGE, numbersOf } from '../../wasm/raft/messages.ts'
import type { Configuration, EngineStatus, InMessage } from '../../wasm/raft/types.ts'
import type { CellInit, CellOptions } from './ports.ts'
import { addMark, HEARTBEAT_ANSWER, MARK, readMark, takesMark } from './quiet-marks.ts'

/** A leader asks its followers to go quiet at this tick after its last work. */
const IDLE_TICKS = 3
/**
 * A slow heartbeat, or its answer, may be late by this share of the shortest election timeout. A woken follower counts no
 * more missed ticks than that, so a sound leader has the rest of the timeout in which to answer it.
 */
const LATE_SHARE = 0.4
/** By then the engine's check of the quorum has also found the member inactive. */
const AWAY_ELECTIONS = 2

/** What the ticks need of their member. */
export interface Ticked {
  status(): EngineStatus
  configuration(): Configuration
  /** Whether the whole log is committed, and no proposal, read or change of members is pending. */
  isIdle(): boolean
  tick(): void
}

interface Follower {
  /** The mark of its last message, if that message showed that it has committed everything. */
  mark: number
  /** Silence counts in ticks, because time spent quiet is no evidence against a member. */
  silentTicks: number
}

/**
 * Decides when a member ticks, as docs/internals/consensus.md describes under "A quiet cell". It only withholds ticks and
 * repeats messages, and Raft's safety depends on neither. Each pause ends by itself, so a lost message only costs time.
 */
export class Ticks {
  /** A leader is `beating` while it waits for the answers to a slow heartbeat. */
  #state: 'new' | 'ticking' | 'quiet' | 'beating' | 'stopped' = 'new'
  readonly #init: Pick<CellInit, 'id' | 'clock' | 'seed' | 'transport'>
  readonly #options: CellOptions
  readonly #member: Ticked
  readonly #lateTicks: number
  #cancel = (): void => {}
  /** When the leader last ticked, or when the follower went quiet. */
  #pausedAt = 0
  #idleTicks = 0
  /** Whether the heartbeats that this member sends or answers now ask for quiet. */
  #isQuietAsked = false
  #followers = new Map<number, Follower>()
  /** A woken follower repeats its last answer without the mark until it hears its leader, which wakes the leader too. */
  #lastAnswer: { to: number; bytes: Uint8Array; repeats: number } | undefined

  constructor(init: CellInit, options: CellOptions, member: Ticked) {
    this.#init = init
    this.#options = options
    this.#member = member
    this.#lateTicks = Math.floor(options.electionTicks * LATE_SHARE)
  }

  get isQuiet(): boolean {
    return this.#state === 'quiet' || this.#state === 'beating'
  }

  get #isLeader(): boolean {
    return this.#member.status().role === 'leader'
  }

  start(): void {
    this.#enter('ticking', this.#options.tickMs, this.#tick)
  }

  stop(): void {
    this.#state = 'stopped'
    this.#cancel()
  }

  /** @param extraTicks - how much longer than usual a leader stays awake */
  wake(extraTicks = 0): void {
    this.#idleTicks = Math.min(this.#idleTicks, -extraTicks)
    this.#isQuietAsked = false
    if (!this.isQuiet) return
    const { tickMs } = this.#options
    // Followers that are woken together must not tick in step, or equal timeouts would split their votes.
    this.#enter('ticking', tickMs - ((this.#init.clock.now() + (this.#init.seed % tickMs)) % tickMs), this.#tick)
  }

  /** The role, the leader or the term has changed. */
  reset(): void {
    this.#followers.clear()
    this.#lastAnswer = undefined
    this.wake()
  }

  /** A member that has connected may still be starting, so the leader waits longer for its answer. */
  noteConnected(id: number): void {
    if (!this.#followers.has(id)) return
    this.#followers.set(id, { mark: MARK.none, silentTicks: -this.#options.quietTicks })
    this.wake()
  }

  noteUnreachable(id: number): void {
    const follower = this.#followers.get(id)
    if (id === this.#member.status().leader) this.#doubtLeader()
    else if (follower !== undefined && !this.#isAway(follower)) this.wake()
  }

  /** Must be called before the engine gets the message. */
  noteMessage({ from, bytes }: InMessage): void {
    const { leader, term, lastIndex } = this.#member.status()
    let mark = readMark(bytes)
    if (mark !== MARK.none) {
      const said = numbersOf(bytes)
      const type = this.#isLeader ? HEARTBEAT_ANSWER : MESSAGE.heartbeat
      if (said.type !== type || said.term !== term || said.commit !== lastIndex) mark = MARK.none
    }
    if (this.#isLeader) {
      if (this.#followers.has(from)) this.#followers.set(from, { mark, silentTicks: 0 })
      if (mark === MARK.none || (mark !== MARK.quiet && this.isQuiet)) this.wake()
    } else if (from === leader) {
      this.#lastAnswer = undefined
      if (mark === MARK.quiet) this.#isQuietAsked = true
      else this.wake()
    } else this.#doubtLeader()
  }

  /** Must be called after the engine has got the messages. It stops the ticks if they have allowed that. */
  settle(): void {
    if (!this.#isQuietAsked) return
    if (!this.#member.isIdle()) return this.wake()
    const { quietTicks, tickMs } = this.#options
    const now = this.#init.clock.now()
    if (!this.#isLeader) {
      this.#pausedAt = now
      this.#enter('quiet', (quietTicks + this.#lateTicks) * tickMs, this.#doubtLeader)
    } else if (this.#haveAllSaid(MARK.quiet))
      this.#enter('quiet', Math.max(1, this.#pausedAt + quietTicks * tickMs - now), this.#beat)
  }

  /** @returns the engine's message as it must be sent */
  mark(to: number, bytes: Uint8Array): Uint8Array {
    if (!takesMark(bytes)) return bytes
    if (bytes[1] === MESSAGE.heartbeat) return this.#isQuietAsked ? addMark(bytes, MARK.quiet) : bytes
    if (!this.#member.isIdle()) return bytes
    if (!this.#isQuietAsked) return addMark(bytes, MARK.ready)
    this.#lastAnswer = { to, bytes: bytes.slice(), repeats: 0 }
    return addMark(bytes, MARK.quiet)
  }

  #enter(state: 'ticking' | 'quiet' | 'beating', ms: number, next: () => void): void {
    if (this.#state === 'stopped') return
    this.#state = state
    this.#cancel()
    if (ms < Infinity) this.#cancel = this.#init.clock.after(ms, next)
  }

  readonly #tick = (): void => {
    // A leader without other members has nobody to send heartbeats to, so it needs no timer until something happens.
    if (this.#member.status().progress.length === 1 && this.#member.isIdle())
      return this.#enter('quiet', Infinity, this.#tick)
    this.#enter('ticking', this.#options.tickMs, this.#tick)
    if (this.#isLeader) return this.#lead()
    this.#callLeader()
    this.#member.tick()
  }

  /** Sends a slow heartbeat. The leader goes on ticking unless it gets all its answers anew. */
  readonly #beat = (): void => {
    this.#enter('beating', this.#lateTicks * this.#options.tickMs, this.#tick)
    this.#isQuietAsked = false
    this.#lead()
  }

  #lead(): void {
    const before = this.#followers
    this.#followers = new Map()
    for (const { id } of this.#member.status().progress) {
      const { mark, silentTicks } = before.get(id) ?? { mark: MARK.none, silentTicks: 0 }
      const kept = this.#isQuietAsked ? mark : Math.min(mark, MARK.ready)
      if (id !== this.#init.id) this.#followers.set(id, { mark: kept, silentTicks: silentTicks + 1 })
    }
    this.#idleTicks += 1
    this.#isQuietAsked = this.#idleTicks >= IDLE_TICKS && this.#haveAllSaid(MARK.ready) && this.#member.isIdle()
    this.#pausedAt = this.#init.clock.now()
    this.#member.tick()
    // The only voter gets no answers while its learners are away.
    this.settle()
  }

  /** Whether every follower that is not away has answered with at least this mark, and they make a quorum. */
  #haveAllSaid(mark: number): boolean {
    const { voters, votersOutgoing } = this.#member.configuration()
    let votes = 1
    for (const [id, follower] of this.#followers) {
      if (this.#isAway(follower)) continue
      if (follower.mark < mark) return false
      if (voters.includes(id)) votes += 1
    }
    return 2 * votes > voters.length && votersOutgoing.length === 0
  }

  #isAway({ silentTicks }: Follower): boolean {
    return silentTicks > AWAY_ELECTIONS * this.#options.electionTicks
  }

  /** The leader's heartbeat is late, its connection has closed, or another member asks for votes. */
  readonly #doubtLeader = (): void => {
    const wasQuiet = this.isQuiet
    this.wake()
    if (!wasQuiet) return
    const missed = Math.floor((this.#init.clock.now() - this.#pausedAt) / this.#options.tickMs)
    this.#callLeader()
    for (let left = Math.min(missed, this.#lateTicks); left > 0; left--) this.#member.tick()
  }

  /** The repeats are limited, because a leader that this member cannot hear would count them towards its quorum. */
  #callLeader(): void {
    const answer = this.#lastAnswer
    if (answer !== undefined && answer.repeats++ < this.#lateTicks)
      this.#init.transport.send(answer.to, answer.bytes, undefined)
  }
}
