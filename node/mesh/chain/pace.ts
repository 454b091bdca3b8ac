import type { Clock } from '../../../consensus/bft/index.ts'
import { hex, isQuorum, powerOf, totalPower, type MeshState } from '../../../consensus/chain/index.ts'
import { isOverdue } from '../../../consensus/chain/age.ts'
import { isPending, limitedMotions, roomOfCell } from '../../../consensus/chain/governance.ts'
import { isQuiet, pulseMs } from '../../../consensus/chain/pace.ts'
import { MAX_WAKE_EPOCHS, type PaceMessage } from '../../../protocols/pace/index.ts'

/** A wake-up that asks for nothing new is sent or forwarded at most this often. */
const REPEAT_MS = 1000
/** An epoch takes its time from the votes on the previous one. */
const EPOCHS_TO_NEW_TIME = 2

export interface ChainPaceInit {
  self: Uint8Array
  clock: Clock
  /** The time of day that this node trusts. */
  now?: () => number
  state: () => MeshState
  /** Whether this node is a validator that is ready to vote, and has not begun the next height. */
  isIdle: () => boolean
  /** Called when the epochs up to this height are awaited. */
  onWanted: (height: number) => void
  /** Called when a validator has a later final epoch than this node. */
  onBehind: (height: number) => void
  /** The time between two looks at the chain, on a node in low power. */
  pollMs?: number | undefined
}

/** Requests epochs from a quiet chain when a caller waits for them, and distinguishes quiet from a halt (protocols/pace/spec.md). */
export class ChainPace {
  readonly #init: ChainPaceInit
  readonly #needs = new Set<() => boolean>()
  /** When each validator last sent a heartbeat for the present height, by key in hex. */
  readonly #beats = new Map<string, number>()
  /** Undefined until this node has joined the topic. */
  #send: ((message: PaceMessage) => void) | undefined
  #listen: ((isWanted: boolean) => void) | undefined
  #lastWake = { height: 0, at: -Infinity }
  #aliveAt: number
  /** The time since which a quorum of validators has sent heartbeats. */
  heardQuorumAt = -Infinity
  /** The height at which the last epoch first seemed overdue, for as long as that lasts. */
  #overdueAt: number | undefined
  /** The time of day minus the timers' clock, at the last pulse. It leaps when the machine was suspended. */
  #offsetMs = 0
  #cancel = (): void => undefined
  #isStopped = false

  constructor(init: ChainPaceInit) {
    this.#init = init
    this.#aliveAt = init.clock.now()
  }

  /** How long the chain has given no sign of life here, neither an epoch nor a quorum of heartbeats. */
  get silenceMs(): number {
    return Math.max(0, this.#init.clock.now() - this.#aliveAt - this.#deafMs)
  }

  /** The longest time between two signs of life of a healthy chain. */
  get signEveryMs(): number {
    return pulseMs(this.#init.state().policy)
  }

  /** Whether this validator and a quorum have lately said that the chain rests at this node's height, and no epoch is awaited. */
  restsWith(validator: Uint8Array): boolean {
    const { height, policy } = this.#init.state()
    const saidAt = Math.min(this.#aliveAt, this.#beats.get(hex(validator)) ?? -Infinity)
    return this.#lastWake.height <= height && this.#init.clock.now() - saidAt <= 1.1 * pulseMs(policy)
  }

  /**
   * Call it when the node takes part in the topic.
   *
   * @param listen - subscribes to the topic, or leaves it. A node in low power listens only when it needs a sign of life.
   */
  connect(send: (message: PaceMessage) => void, listen: (isWanted: boolean) => void): void {
    this.#send = send
    this.#listen = listen
    this.#adjustListening()
  }

  /** Call it at the start, and after each final epoch. */
  enter(): void {
    this.#aliveAt = this.#init.clock.now()
    this.#beats.clear()
    this.#adjustListening()
    this.#pulseLater()
  }

  stop(): void {
    this.#isStopped = true
    this.#cancel()
  }

  /** Asks for so many further epochs now. */
  wake(epochs = 1): void {
    const message = { type: 'wake', height: this.#init.state().height + epochs } as const
    if (this.#takeWake(message.height)) this.#send?.(message)
  }

  /**
   * Lets a quiet chain make an epoch at every pulse while `isWaiting` returns true.
   *
   * @returns a function that ends this
   */
  wakeWhile(isWaiting: () => boolean): () => void {
    this.#needs.add(isWaiting)
    return () => void this.#needs.delete(isWaiting)
  }

  /** Whether a peer's message is worth taking and forwarding. */
  isNews(author: Uint8Array, { type, height }: PaceMessage): boolean {
    const state = this.#init.state()
    return type === 'wake' ? this.#isNewWake(height) : height >= state.height && powerOf(state.validators, author) > 0
  }

  /** Takes a message that is news. */
  receive(author: Uint8Array, { type, height }: PaceMessage): void {
    if (type === 'wake') this.#takeWake(height)
    else if (height > this.#init.state().height) this.#init.onBehind(height)
    else this.#takeHeartbeat(author)
  }

  #isNewWake(wanted: number): boolean {
    const { height } = this.#init.state()
    if (wanted <= height || wanted > height + MAX_WAKE_EPOCHS) return false
    return wanted > this.#lastWake.height || this.#init.clock.now() - this.#lastWake.at >= REPEAT_MS
  }

  #takeWake(wanted: number): boolean {
    if (!this.#isNewWake(wanted)) return false
    this.#lastWake = { height: Math.max(wanted, this.#lastWake.height), at: this.#init.clock.now() }
    this.#init.onWanted(this.#lastWake.height)
    return true
  }

  #takeHeartbeat(author: Uint8Array): void {
    const { validators } = this.#init.state()
    this.#beats.set(hex(author), this.#init.clock.now())
    const beats = validators.map(({ key, power }) => ({ power, at: this.#beats.get(hex(key)) ?? -Infinity }))
    const total = totalPower(validators)
    let power = 0
    const { at } = beats.sort((a, b) => b.at - a.at).find((beat) => isQuorum((power += beat.power), total))!
    if (at === -Infinity) return
    this.heardQuorumAt = at
    this.#aliveAt = Math.max(this.#aliveAt, at)
    this.#adjustListening()
  }

  /** After a sign of life, a node in low power does not listen for this long. That time does not count as silence. */
  get #deafMs(): number {
    const { pollMs, state } = this.#init
    const { policy } = state()
    return pollMs === undefined || !isQuiet(policy) ? 0 : pollMs + pulseMs(policy) / 2
  }

  #adjustListening(): void {
    this.#listen?.(this.#init.pollMs === undefined || this.silenceMs > 0)
  }

  #pulseLater(): void {
    const { policy } = this.#init.state()
    this.#cancel()
    if (isQuiet(policy) && !this.#isStopped) this.#cancel = this.#init.clock.after(pulseMs(policy), () => this.#pulse())
  }

  #pulse(): void {
    const { self, isIdle } = this.#init
    const state = this.#init.state()
    this.#pulseLater()
    this.#adjustListening()
    const isValidator = isIdle()
    if (isValidator) {
      this.#takeHeartbeat(self)
      this.#send?.({ type: 'heartbeat', height: state.height })
    }
    // A node in low power may have begun to listen up to a pulse late.
    const pulses = this.#init.pollMs === undefined ? 1.5 : 2.25
    const isSuspect = this.silenceMs > pulses * pulseMs(state.policy)
    if (
      isSuspect ||
      (isValidator && awaitsMotions(state, this.#init.now?.())) ||
      [...this.#needs].some((isWaiting) => isWaiting())
    )
      this.wake()
    if (isValidator) this.#wakeIfOverdue(state)
  }

  /** The timer of an idle epoch does not run while a machine is off. A clock that is ahead causes only a few epochs. */
  #wakeIfOverdue({ height, time, policy }: MeshState): void {
    const nowMs = this.#init.now?.() ?? time
    const [ageMs, offsetMs] = [nowMs - time, nowMs - this.#init.clock.now()]
    // A second leap needs epochs of its own.
    if (isOverdue(offsetMs - this.#offsetMs, policy)) this.#overdueAt = undefined
    this.#offsetMs = offsetMs
    this.#overdueAt = isOverdue(ageMs, policy) ? (this.#overdueAt ?? height) : undefined
    if (this.#overdueAt !== undefined && height < this.#overdueAt + EPOCHS_TO_NEW_TIME) this.wake(EPOCHS_TO_NEW_TIME)
  }
}

/** A motion takes effect and makes room for the next one at a certain height. It lapses at a height or at its deadline. */
function awaitsMotions(state: MeshState, now = Infinity): boolean {
  const { motions, height } = state
  const isDue = ({ carried, deadline = 0 }: MeshState['motions'][number]): boolean =>
    carried !== undefined || deadline <= now
  return (
    limitedMotions(motions).length >= roomOfCell(state) || motions.some((one) => isPending(one, height) && isDue(one))
  )
}
