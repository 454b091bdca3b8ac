import { HEIGHTS_AHEAD } from '../../protocols/shared/heights-ahead.ts'
import { equalBytes } from '../light/bytes.ts'
import type { CommitCertificate, Validator } from '../../wasm/bft/types.ts'
import { EngineSource } from './engine-host.ts'
import { decoded, Height } from './height.ts'
import { LagDetector } from './lag-detector.ts'
import { PendingMessages, type PendingMessage } from './pending-messages.ts'
import { BFT_OPTIONS, type BftInit, type BftOptions, type ProposedBlock } from './ports.ts'
import { creditMs, InterruptibleTimer, untilBegin, untilComplete } from './timers.ts'

export interface BftStatus {
  /** The next height to be decided. */
  readonly height: number
  /** The round is −1 until the first round begins. */
  readonly round: number
  /** The step is `waiting` until the height begins, and `following` if this node is not one of its validators. */
  readonly step: 'waiting' | 'deciding' | 'committing' | 'following' | 'stopped'
  /** The key of the round's proposer. */
  readonly proposer: Uint8Array | undefined
  /** The highest later height that more than a third of the power claims to have reached, or 0. */
  readonly behind: number
}

interface Decided {
  readonly block: ProposedBlock
  readonly certificate: CommitCertificate
  /** Undefined if the epoch was synced from a peer. */
  readonly own: { readonly round: number; readonly ms: number } | undefined
}

interface Synced extends Decided {
  readonly resolve: (isFinal: boolean) => void
}

/**
 * Runs consensus for one height after another while this node is a validator, and commits epochs that were decided
 * elsewhere. Between two heights it waits as long as the pace requires, and buffers the messages for the next height.
 */
export class BftDriver {
  readonly #init: BftInit
  readonly #options: BftOptions
  readonly #engines: EngineSource
  readonly #lag: LagDetector
  readonly #timer: InterruptibleTimer
  #height = 0
  #validators: readonly Validator[] = []
  #isValidator = false
  #isStopped = false
  #step: BftStatus['step'] = 'waiting'
  /** The height that is being decided. */
  #run: Height | undefined
  /** Messages for the current height, buffered until its engine runs. */
  #pending = new PendingMessages()
  /** Messages for later heights. */
  readonly #later = new Map<number, PendingMessages>()
  #synced: Synced[] = []
  #decidedAt = -Infinity
  /** The part of the last decision's time that counts towards the pause after it. */
  #creditMs = 0
  /** This promise never rejects. */
  #running: Promise<void> = Promise.resolve()
  /** Block builds of finished heights that have not returned yet. These promises never reject. */
  readonly #building = new Set<Promise<void>>()

  private constructor(init: BftInit) {
    this.#init = init
    this.#options = { ...BFT_OPTIONS, ...init.options }
    this.#engines = new EngineSource(init.loadEngine, init.clock)
    this.#timer = new InterruptibleTimer(init.clock)
    this.#lag = new LagDetector(init.clock, this.#options, (height) => init.events.onBehind?.(height))
  }

  /** Resumes from the write-ahead log and the application's height. Failures are reported through `onFatal`. */
  static start(init: BftInit): BftDriver {
    const driver = new BftDriver(init)
    driver.#enter()
    driver.#running = driver.#runAll().catch((cause: unknown) => driver.#fail(cause))
    return driver
  }

  /** The next height to be decided. */
  get height(): number {
    return this.#height
  }

  get status(): BftStatus {
    const { round = -1, proposer } = this.#run ?? {}
    const step = this.#isStopped ? 'stopped' : this.#step
    return { height: this.#height, round, step, proposer, behind: this.#lag.behind }
  }

  /**
   * Handles a message from another validator's engine.
   *
   * @param from - the sender's key, which the transport must have authenticated
   * @param height - the height that the sender claims for the message
   */
  receive(from: Uint8Array, height: number, bytes: Uint8Array): void {
    if (this.#isStopped || height < this.#height) return
    const isPresent = this.#validators.some(({ key }) => equalBytes(key, from))
    if (isPresent && height > this.#height) this.#lag.note(from, height)
    const isTaken = height === this.#height ? isPresent && this.#isValidator : this.#isNear(height, isPresent)
    if (!isTaken) return this.#init.events.onDropped?.(from)
    if (height === this.#height && this.#run?.isRunning === true) return this.#run.receive(from, bytes)
    this.#keep(from, height, bytes)
  }

  /**
   * Handles a block that was reassembled from its parts.
   *
   * @param round - the round in which the sender proposes it
   * @returns false if the bytes do not match the value, which proves that the sender is faulty
   */
  receiveBlock(height: number, round: number, block: ProposedBlock): boolean {
    if (!this.#init.matches(block)) return false
    if (height === this.#height && this.#run !== undefined) this.#run.receiveBlock(round, block)
    else if (height === this.#height) this.#pending.addBlock(round, block)
    else if (this.#isNear(height)) this.#laterAt(height).addBlock(round, block)
    return true
  }

  /**
   * Commits an epoch that was decided elsewhere. The caller must have verified the certificate and the block.
   *
   * @returns whether the epoch is now final here; false if it is beyond the next height or the driver has stopped
   */
  synced(block: ProposedBlock, certificate: CommitCertificate): Promise<boolean> {
    if (this.#isStopped || certificate.height > this.#height) return Promise.resolve(false)
    if (certificate.height < this.#height) return Promise.resolve(true)
    const { promise, resolve } = Promise.withResolvers<boolean>()
    this.#synced.push({ block, certificate, own: undefined, resolve })
    this.#run?.leave()
    this.#timer.end()
    return promise
  }

  /** Asks the application again whether it is busy, if the next height has not begun. */
  look(): void {
    this.#timer.end()
  }

  /** Stops the driver and waits for pending disk and application calls. It is safe to call more than once. */
  async stop(): Promise<void> {
    this.#halt()
    await this.#running
    await Promise.all(this.#building)
  }

  async #runAll(): Promise<void> {
    while (!this.#isStopped) {
      const decided = await this.#decideNext()
      if (decided !== undefined && !this.#isStopped) await this.#commit(decided)
    }
  }

  /** @returns undefined if the height was abandoned for a synced epoch, or if the driver is stopping */
  async #decideNext(): Promise<Decided | undefined> {
    this.#step = this.#isValidator ? 'waiting' : 'following'
    // Yield to the event loop at least once per height, so that other work is not starved.
    if (this.#isWaiting) await this.#timer.wait(0)
    for (let ms = this.#untilBegin; ms !== 0 && this.#isWaiting; ms = this.#untilBegin) await this.#timer.wait(ms)
    if (this.#isStopped) return undefined
    return this.#synced[0] ?? this.#decide()
  }

  get #isWaiting(): boolean {
    return !this.#isStopped && this.#synced.length === 0
  }

  async #decide(): Promise<Decided | undefined> {
    const { clock } = this.#init
    const startedAt = clock.now()
    this.#step = 'deciding'
    const run = this.#newHeight()
    const certificate = await run.decide()
    this.#decidedAt = clock.now()
    this.#creditMs = creditMs(this.#init.pace(), this.#decidedAt - startedAt)
    if (certificate !== undefined) this.#step = 'committing'
    await run.settled()
    const building = run.built().finally(() => this.#building.delete(building))
    this.#building.add(building)
    const block = certificate && (await this.#blockOf(run, certificate))
    this.#run = undefined
    if (certificate === undefined || block === undefined) return undefined
    return { block, certificate, own: { round: certificate.round, ms: this.#decidedAt - startedAt } }
  }

  #newHeight(): Height {
    this.#run = new Height({
      number: this.#height,
      validators: this.#validators,
      node: this.#init,
      options: this.#options,
      engines: this.#engines,
      pending: this.#pending,
      onFail: (cause) => this.#fail(cause),
    })
    return this.#run
  }

  async #blockOf(run: Height, { value, height }: CommitCertificate): Promise<ProposedBlock> {
    const block = await run.block(value)
    if (block === undefined)
      throw new Error(`the block decided at height ${height} was durable and is not there any more`)
    return block
  }

  async #commit({ block, certificate, own }: Decided): Promise<void> {
    const { application, clock, events } = this.#init
    const { height } = certificate
    this.#step = 'committing'
    if (own === undefined) [this.#decidedAt, this.#creditMs] = [clock.now(), 0]
    await application.commit(block, certificate)
    this.#enter()
    if (own === undefined) events.onSynced?.(height)
    else events.onDecided?.(height, own)
  }

  /** Moves to the height after the last final one. */
  #enter(): void {
    const { application, key } = this.#init
    this.#height = application.height + 1
    this.#validators = application.validators
    this.#isValidator = this.#validators.some((validator) => equalBytes(validator.key, key))
    this.#lag.enter(this.#height, this.#validators)
    const keys = this.#validators.map((validator) => validator.key)
    this.#pending = this.#laterAt(this.#height)
    this.#pending.retain(keys)
    for (const [height, messages] of this.#later) {
      if (height <= this.#height) this.#later.delete(height)
      else messages.expect(keys)
    }
    for (const { resolve } of this.#synced.splice(0)) resolve(true)
  }

  /**
   * Whether to buffer a message for a later height. Any sender may be a validator of the next height, whose set is not
   * known yet. For heights beyond that, only current validators are accepted.
   */
  #isNear(height: number, isPresent = true): boolean {
    const ahead = height - this.#height
    return ahead === 1 || (isPresent && ahead > 1 && ahead <= HEIGHTS_AHEAD)
  }

  #laterAt(height: number): PendingMessages {
    const known = this.#later.get(height)
    if (known !== undefined) return known
    const made = new PendingMessages()
    made.expect(this.#validators.map(({ key }) => key))
    this.#later.set(height, made)
    return made
  }

  /** @returns the time in ms until the height begins or the next check is due; 0 to begin now, undefined for never */
  get #untilBegin(): number | undefined {
    if (!this.#isValidator) return undefined
    const { messages } = this.#pending
    const { application, clock, pace } = this.#init
    // Buffered messages mean that other validators have begun. Staying idle would cost them a round.
    const isBusy = application.isBusy || messages.length > 0
    const now = clock.now()
    const waitedMs = now - this.#decidedAt
    const isProposed = messages.some((one) => this.#isProposal(one))
    const ms = isProposed ? 0 : untilBegin(pace(), waitedMs + this.#creditMs, isBusy, now)
    if (ms > 0 || application.isIncomplete !== true || this.#hasQuorumBegun) return ms
    return untilComplete(pace(), waitedMs)
  }

  /** A precommit shows that a quorum has prevoted without this node, so waiting would only leave it behind. */
  get #hasQuorumBegun(): boolean {
    return this.#pending.messages.some(({ message }) => message.type === 'vote' && message.kind === 'precommit')
  }

  /** Whether the message is a proposal that came directly from the round's proposer. */
  #isProposal({ from, message }: PendingMessage): boolean {
    if (message.type !== 'proposal' || !equalBytes(message.validator, from)) return false
    return equalBytes(from, this.#init.proposerOf(this.#validators, this.#height, message.round))
  }

  #keep(from: Uint8Array, height: number, bytes: Uint8Array): void {
    const { events } = this.#init
    const message = decoded(this.#init, bytes)
    if (message === undefined) return events.onRefused?.('E_BFT_MESSAGE', from)
    if (message.height !== height) return events.onRefused?.('E_BFT_HEIGHT', from)
    const pending = height === this.#height ? this.#pending : this.#laterAt(height)
    if (!pending.add(from, bytes, message)) events.onDropped?.(from)
    if (pending === this.#pending) this.#timer.end()
  }

  #halt(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#lag.stop()
    this.#run?.leave()
    this.#timer.end()
    for (const { resolve } of this.#synced.splice(0)) resolve(false)
  }

  #fail(cause: unknown): void {
    if (this.#isStopped) return
    this.#halt()
    this.#init.events.onFatal(cause)
  }
}
