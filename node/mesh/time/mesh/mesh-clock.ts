import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { PROMISE_MS, type ClockState } from '../../../../protocols/time/index.ts'
import type { ClockOffset, KeptMeshTime } from '../../../base/host/mesh-time.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import type { Bounds } from './course.ts'
import { Discipline, type Moment, type Roster } from './discipline.ts'
import { ForwardTime, TOLERANCE_MS, type Clocks } from './forward-time.ts'
import { HostClock } from './host-clock.ts'
import { timeAt } from './line.ts'
import { Sources, type Outcome } from './sources.ts'

const ROUND_MS = 8000
/** After a change, so many rounds follow each other at every tick. */
const QUICK_ROUNDS = 12
/** A node that is no validator asks at most so many validators of its cell. */
const MAX_LEADERS = 3
/** If the machine's clock gains this much on the monotonic clock at once, the machine may have been suspended. */
const SUSPEND_MS = 50
/** The network usually connects a node to its cell by itself within this time. */
const DIAL_AFTER_MS = 15_000
/** After the time was last read, the ceiling is kept ahead of it for this long. */
const IN_USE_MS = 30_000
/** After a crash, a node waits this long for running peers before it relies on its machine's clock. */
const PEERS_MS = 10_000

type Node = Pick<EarlyContext, 'clock' | 'membership' | 'chain' | 'network' | 'store'>

export interface TimeQuality extends Bounds {
  state: ReturnType<Discipline['stateAt']>
  /** How far the machine's clock is ahead of the estimate of mesh time. */
  hostAheadMs: number
  /** How far `time` is ahead of that estimate, because it must not go backwards. */
  excessMs: number
  /** The node has crashed, and stamps nothing yet. */
  isWaiting: boolean
}

interface TimeReading extends TimeQuality {
  time: number
}

export interface SourceRow {
  peerId: string
  name: string
  cell: string
  state: 'in step' | 'listening' | 'silent'
  via: Extract<Outcome, 'stream' | 'udp'> | null
  offsetMs: number | null
  delayMs: number | null
  hostAheadMs: number | null
}

/** The mesh clock of a running node. It measures the validators in rounds, and hands the results to the discipline. */
export class MeshClock implements KeptMeshTime {
  readonly sources: Sources
  /** Called at the end of each round. */
  onRound: (() => void) | undefined
  readonly #node: Node
  readonly #hostErrorMs: number
  readonly #host: HostClock
  readonly #forward: ForwardTime
  readonly #discipline: Discipline
  readonly #startedAt = performance.now()
  #hostOffsetMs: number
  #asked = ''
  #quickRounds = QUICK_ROUNDS
  #nextRoundAt = 0
  #dials = 0
  #isStopped = false
  /** Whether running peers have told the time since the start. */
  #isConfirmed = false
  /** The latest time that a node may have shown before mesh time went back. */
  #peak = 0
  /** Present until the wait after a crash has ended, and a new ceiling is on disk. */
  #waited: PromiseWithResolvers<void> | undefined = Promise.withResolvers()
  /** Until when the stored ceiling is kept ahead of the time, on the monotonic clock. */
  #usedUntil = performance.now() + IN_USE_MS

  private constructor(node: Node, hostErrorMs: number, forward: ForwardTime) {
    this.#node = node
    this.#hostErrorMs = hostErrorMs
    this.#forward = forward
    this.#host = new HostClock(node.clock.system)
    this.#hostOffsetMs = this.#host.offsetMs()
    this.#discipline = new Discipline(node.membership.self.peerId, this.#moment())
    this.sources = new Sources(node.network.libp2p)
    node.clock.onChange(() => this.hurry())
  }

  static async open(node: Node, hostErrorMs = Infinity): Promise<MeshClock> {
    const clock = new MeshClock(node, hostErrorMs, await ForwardTime.open(node.store('time'), performance.now()))
    await clock.#steer()
    return clock
  }

  readonly now = (): number => {
    const now = performance.now()
    this.#usedUntil = Math.max(this.#usedUntil, now + IN_USE_MS)
    return this.#forward.read(this.#estimate(now), now)
  }

  readonly keep = (): Promise<void> => {
    this.#usedUntil = Infinity
    return this.raiseCeiling()
  }

  readonly waiting = (): Promise<void> | undefined => this.#waited?.promise

  readonly boundMs = (): number => this.quality().boundMs

  readonly fromHost = (hostMs: number): number => {
    this.#noticeSuspend()
    return this.#estimate(hostMs - this.#hostOffsetMs)
  }

  /** Reads the time once, on a node that may not have stored it for a while. */
  async readOnce(): Promise<TimeReading> {
    this.#usedUntil = Math.max(this.#usedUntil, performance.now() + IN_USE_MS)
    await this.raiseCeiling()
    const { estimate, now } = this.#clocks()
    await this.#forward.fix(estimate, now)
    return this.#reading('show')
  }

  /** Call `keep` first. */
  read(): TimeReading {
    return this.#reading('read')
  }

  /** Describes the time without showing it, so that nothing needs to be stored. */
  quality(): TimeQuality {
    return this.#reading(this.#usedUntil === Infinity ? 'read' : 'peek')
  }

  offset(): ClockOffset {
    this.#noticeSuspend()
    const now = performance.now()
    const meshOffsetMs = this.#estimate(now) - now
    return { aheadMs: this.#hostOffsetMs - meshOffsetMs, boundMs: this.#discipline.boundsAt(now).boundMs, meshOffsetMs }
  }

  #reading(how: 'read' | 'peek' | 'show'): TimeReading {
    this.#noticeSuspend()
    const now = performance.now()
    const estimate = this.#estimate(now)
    const time = this.#forward[how](estimate, now)
    const isWaiting = this.#forward.isWaiting(estimate, now)
    const isGuess = isWaiting && (how !== 'show' || !this.#isConfirmed)
    const { boundMs, utcBoundMs } = isGuess
      ? { boundMs: Infinity, utcBoundMs: Infinity }
      : this.#discipline.boundsAt(now)
    const excessMs = time - estimate
    return {
      time,
      boundMs: boundMs + Math.abs(excessMs),
      utcBoundMs: utcBoundMs + Math.abs(excessMs),
      state: isGuess ? 'listening' : this.#discipline.stateAt(now),
      hostAheadMs: now + this.#hostOffsetMs - estimate,
      excessMs,
      isWaiting,
    }
  }

  /** The answer to a peer that asks for this node's state. */
  tell(isAfterCrash = false): ClockState {
    this.#noticeSuspend()
    const state = this.#discipline.tell(this.#moment())
    // Nodes that have crashed together must not confirm the time for each other.
    if (this.#awaitsPeers) return { ...state, leewayMs: null, boundMs: null, utcBoundMs: null }
    if (!isAfterCrash || state.boundMs === null) return state
    const latest = Math.max(this.#peak, this.#forward.peek(state.time, state.at))
    return { ...state, boundMs: state.boundMs + (latest - state.time) }
  }

  get #awaitsPeers(): boolean {
    return !this.#isConfirmed && this.waiting() !== undefined
  }

  /** The validators that this node measures, or would measure if they were connected. */
  rows(): SourceRow[] {
    const { membership, chain } = this.#node
    const { leaders } = this.#roster()
    const now = performance.now()
    const all = chain.state.operators.flatMap(({ cell, validators }) =>
      validators.map((key) => ({ cell, peerId: peerIdOf(key) })),
    )
    return all.flatMap(({ cell, peerId }): SourceRow[] => {
      const [reading, outcome] = [this.#discipline.readingOf(peerId, now), this.sources.outcomeOf(peerId)]
      if (peerId === membership.self.peerId) return []
      if (reading === undefined && leaders.length > 0 && !leaders.slice(0, MAX_LEADERS).includes(peerId)) return []
      const row = {
        peerId,
        name: membership.member(peerId)?.name || peerId,
        cell,
        state: reading === undefined ? 'silent' : reading.hasJoined ? 'in step' : 'listening',
        via: reading === undefined ? null : outcome === 'udp' ? outcome : 'stream',
        offsetMs: reading?.offset ?? null,
        delayMs: reading?.delayMs ?? null,
        hostAheadMs: reading?.host ?? null,
      } as const
      return [row]
    })
  }

  /** Runs a round if one is due. Call it every second, and never twice at once. */
  async tick(): Promise<void> {
    this.#noticeSuspend()
    const peerIds = this.#peersToAsk()
    if (peerIds.join() !== this.#asked) this.hurry()
    this.#asked = peerIds.join()
    // Without peers a round costs nothing, and the only validator of a mesh follows its machine's clock closely
    // while the time is in use.
    const isPaced = (peerIds.length > 0 || performance.now() >= this.#usedUntil) && this.waiting() === undefined
    if (isPaced && performance.now() < this.#nextRoundAt) return
    this.#nextRoundAt = this.#quickRounds-- > 0 ? 0 : performance.now() + ROUND_MS - 500
    this.sources.keepOnly(peerIds)
    const { network, membership } = this.#node
    // Nobody follows the clock of a node that is no validator, and its bound holds with any number of pings.
    const isUnused = performance.now() >= this.#usedUntil && this.#roster().leaders.length > 0
    const isBrief = (isUnused || (network.isLarge && membership.self.role === 'light')) && this.#quickRounds < 0
    const how = { isBrief, isAfterCrash: this.#awaitsPeers }
    const measured = await Promise.all(
      peerIds.map(async (peerId) => [peerId, await this.sources.measure(peerId, how)] as const),
    )
    if (this.#isStopped) return
    this.#noticeSuspend()
    for (const [peerId, one] of measured) if (one) this.#discipline.hear(peerId, one.exchanges, one.state, one.askedAt)
    await this.#steer()
    this.onRound?.()
  }

  /** Connects a node that is no validator to one of its cell's validators, if it has heard none. */
  async dialLeader(signal: AbortSignal): Promise<void> {
    const { leaders } = this.#roster()
    if (leaders.length === 0 || performance.now() - this.#startedAt < DIAL_AFTER_MS) return
    if (leaders.some((peerId) => this.sources.isConnected(peerId))) return
    await this.#node.network.connect(leaders[this.#dials++ % leaders.length]!, signal)
  }

  /** Keeps the stored ceiling ahead of the time while the time is in use or unconfirmed. Call it every second. */
  async raiseCeiling(): Promise<void> {
    const clocks = this.#clocks()
    const isWaiting = this.#forward.isWaiting(clocks.estimate, clocks.now)
    const isNeeded = isWaiting || clocks.now < this.#usedUntil
    if (!this.#isStopped && isNeeded) await this.#forward.raise(clocks, this.#discipline.hasJoined)
    if (isWaiting) return
    this.#waited?.resolve()
    this.#waited = undefined
  }

  /** Lets the time go back to where the mesh is. @returns by how much it went back */
  async reset(): Promise<number> {
    const { time: before } = await this.readOnce()
    this.#discipline.breakPromises()
    await this.#steer()
    const now = performance.now()
    const estimate = this.#estimate(now)
    this.#peak = 0
    await this.#forward.reset(estimate, now)
    return before - estimate
  }

  /** Ends the round that is under way. */
  interrupt(): void {
    this.#isStopped = true
    this.sources.keepOnly([])
  }

  async close(): Promise<void> {
    this.interrupt()
    await this.#forward.close()
  }

  async #steer(): Promise<void> {
    const hadJoined = this.#discipline.hasJoined
    const roster = this.#roster()
    const moment = this.#moment()
    const before = this.#estimate(moment.monotonic)
    this.#discipline.steer(moment, roster)
    // Other nodes follow the earlier line until they hear of the step.
    if (hadJoined && before - this.#estimate(moment.monotonic) > TOLERANCE_MS)
      this.#peak = Math.max(this.#peak, before + PROMISE_MS)
    if (!this.#isConfirmed) this.#recover(roster)
    if (!hadJoined && this.#discipline.hasJoined) {
      this.#forward.join(this.#estimate(performance.now()))
      this.hurry()
    }
    await this.raiseCeiling()
  }

  /** Shortens the wait after a crash. */
  #recover({ operators }: Roster): void {
    const clocks = this.#clocks()
    const others = operators
      .flatMap(({ validators }) => validators)
      .filter((peerId) => peerId !== this.#node.membership.self.peerId)
    const running = others
      .flatMap((peerId) => this.#discipline.readingOf(peerId, clocks.now) ?? [])
      .filter(({ hasJoined }) => hasJoined)
    this.#isConfirmed = this.#discipline.stateAt(clocks.now) === 'in step' && running.length > 0
    const boundMs = Math.max(0, ...running.map((reading) => reading.boundMs).filter(Number.isFinite))
    const isAlone = others.length === 0 || clocks.now - this.#startedAt >= PEERS_MS
    // A clock that has jumped beyond the ceiling ends the wait, and joining must not take the time back to that ceiling.
    const hasJumped = this.#discipline.hasJoined && !this.#forward.isWaiting(clocks.estimate, clocks.now)
    if (this.#isConfirmed || hasJumped) this.#forward.confirm(clocks, boundMs)
    else if (isAlone && !this.#node.clock.isUnconfirmed) this.#forward.resume(clocks)
  }

  #clocks(): Clocks {
    const { monotonic: now, host } = this.#moment()
    return { estimate: this.#estimate(now), host, now }
  }

  /** Lets the next rounds follow each other at every tick. */
  hurry(): void {
    this.#quickRounds = QUICK_ROUNDS
    this.#nextRoundAt = 0
  }

  /** A suspend stops the monotonic clock. It looks the same as a step of the machine's clock, so only peers can tell. */
  #noticeSuspend(): void {
    const before = this.#hostOffsetMs
    this.#hostOffsetMs = this.#host.offsetMs()
    if (this.#hostOffsetMs - before < SUSPEND_MS) return
    this.#discipline.listenAgain(performance.now())
    this.hurry()
  }

  #estimate(monotonic: number): number {
    return timeAt(this.#discipline.line, monotonic)
  }

  /** A jump of the machine's clock that nobody has confirmed does not reach mesh time. */
  #moment(): Moment {
    const { jumpMs, skewMs, isUnconfirmed } = this.#node.clock
    const monotonic = performance.now()
    const host = Math.max(0, monotonic + this.#hostOffsetMs - jumpMs)
    return { monotonic, host, hostErrorMs: !isUnconfirmed && !skewMs ? this.#hostErrorMs : Infinity }
  }

  #roster(): Roster {
    const { cell, peerId } = this.#node.membership.self
    const operators = this.#node.chain.state.operators
      .filter(({ validators }) => validators.length > 0)
      .map((operator) => ({
        cell: operator.cell,
        weight: operator.weight,
        validators: operator.validators.map(peerIdOf),
      }))
    const own = operators.find((operator) => operator.cell === cell)?.validators ?? []
    return { operators, leaders: own.includes(peerId) ? [] : own }
  }

  #peersToAsk(): string[] {
    const { operators, leaders } = this.#roster()
    const self = this.#node.membership.self.peerId
    const isThere = (peerId: string): boolean => peerId !== self && this.sources.isConnected(peerId)
    const near = leaders.filter(isThere).slice(0, MAX_LEADERS)
    return near.length > 0 ? near : operators.flatMap(({ validators }) => validators).filter(isThere)
  }
}
