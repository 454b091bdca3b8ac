import { CodedError } from '../../protocols/shared/errors.ts'
import { keyOf } from '../../protocols/shared/key-of.ts'
import { equalBytes } from '../light/bytes.ts'
import type { EngineInput } from '../../wasm/bft/types.ts'
import type { Application, BftEvents, BftOptions, Clock, ProposedBlock, Transport } from './ports.ts'

/** Two different proposals prove that a proposer equivocates. Checking more would only waste work. */
const MAX_PROPOSED_IN_ROUND = 2
/** The error is shared because `abort` without a reason captures a stack trace, several times per epoch. */
const ROUND_OVER = new CodedError('E_ABORTED', 'the round is over')

/** A reason to fetch and check a value's block: a proposal, or votes from more than a third of the power. */
export interface Name {
  readonly round: number
  readonly validRound: number
  readonly proposer: Uint8Array
}

interface Candidate {
  readonly value: Uint8Array
  /** There is at most one name for each round. */
  readonly names: Name[]
  /** The number of names that were reported to the engine. */
  told: number
  block: ProposedBlock | undefined
  /** Undefined until the block has been checked and, if it is valid, persisted. */
  isValid: boolean | undefined
  cancelRequest: () => void
  /** The next step for the block: reading it from disk, or checking it. */
  job: (() => Promise<void>) | undefined
}

export interface ProposedBlocksInit {
  readonly height: number
  readonly application: Pick<Application, 'check' | 'persist' | 'read'>
  readonly transport: Pick<Transport, 'requestBlock'>
  readonly clock: Clock
  readonly events: Pick<BftEvents, 'onInvalidBlock'>
  readonly options: Pick<BftOptions, 'blockMs' | 'maxBlocks' | 'maxUnnamedBlocks'>
  give(input: EngineInput): void
  /** Called when the application or the disk fails. */
  onFail(cause: unknown): void
}

/**
 * The blocks that other validators propose at one height. A block is checked and persisted once it has arrived and is
 * named, in either order, by a proposal or by votes from more than a third of the power. The engine is then notified
 * once for each round in which the block was proposed.
 *
 * All valid blocks stay on disk until the height ends, because any of them may still be decided. Their number is
 * bounded: a round has at most two proposals, and timeouts grow with each round, so a day has only a few hundred
 * rounds.
 */
export class ProposedBlocks {
  /** This node's current round. */
  round = -1
  readonly #init: ProposedBlocksInit
  readonly #candidates = new Map<string, Candidate>()
  readonly #unnamed = new Map<string, ProposedBlock>()
  /** The values that were proposed in each round, including those whose blocks were dropped. */
  readonly #proposed = new Map<number, Set<string>>()
  /** The chain of jobs, which run one at a time. It never rejects. */
  #work: Promise<void> = Promise.resolve()
  #isClosed = false
  #onValid = (_value: Uint8Array) => {}

  constructor(init: ProposedBlocksInit) {
    this.#init = init
  }

  /** Records a proposal from the round's proposer. The caller must have verified its signature. */
  propose(value: Uint8Array, name: Name): void {
    const key = keyOf(value)
    const proposed = this.#proposed.get(name.round) ?? new Set()
    if (proposed.size >= MAX_PROPOSED_IN_ROUND && !proposed.has(key)) return
    this.#proposed.set(name.round, proposed.add(key))
    this.name(value, name)
  }

  /**
   * Records that the value's block is needed, because it was proposed or more than a third of the power voted for it.
   */
  name(value: Uint8Array, name: Name): void {
    if (this.#isClosed) return
    const candidate = this.#candidates.get(keyOf(value))
    if (candidate === undefined) return this.#want(value, name)
    if (isNamed(candidate.names, name.round)) return
    candidate.names.push(name)
    this.#notifyEngine(candidate)
  }

  /**
   * Adds a received block. The caller must have checked that its bytes match its value. A block from an earlier round
   * is ignored unless it is already named.
   */
  add(round: number, block: ProposedBlock): void {
    const key = keyOf(block.value)
    const candidate = this.#candidates.get(key)
    if (candidate !== undefined) return this.#found(candidate, block)
    if (round < this.round || this.#isClosed) return
    this.#unnamed.set(key, block)
    if (this.#unnamed.size > this.#init.options.maxUnnamedBlocks)
      this.#unnamed.delete(this.#unnamed.keys().next().value!)
  }

  /** Adds a block that this node proposes. The caller must have persisted it. */
  addOwn(block: ProposedBlock, name: Name): void {
    const done = { told: 1, isValid: true, cancelRequest: () => {}, job: undefined }
    this.#keep({ value: block.value, names: [name], block, ...done })
  }

  /** @returns the block of a value, from memory or from disk */
  async get(value: Uint8Array): Promise<ProposedBlock | undefined> {
    return this.#candidates.get(keyOf(value))?.block ?? this.#init.application.read(value)
  }

  /** Requests a decided block until it arrives. */
  async found(value: Uint8Array, name: Name): Promise<void> {
    if ((await this.get(value)) !== undefined) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#onValid = (valid) => equalBytes(valid, value) && resolve()
    this.name(value, name)
    await promise
  }

  /** Whether this node has a block that was proposed in the round. */
  has(round: number): boolean {
    return [...this.#candidates.values()].some(({ block, names }) => block !== undefined && isNamed(names, round))
  }

  /** Reports all blocks to the engine again, because a rebuilt engine knows none of them. */
  tellAgain(): void {
    for (const candidate of this.#candidates.values()) {
      candidate.told = 0
      this.#notifyEngine(candidate)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const { cancelRequest } of this.#candidates.values()) cancelRequest()
  }

  /** Resolves when no call to the application is pending. */
  async settled(): Promise<void> {
    await this.#work
  }

  #want(value: Uint8Array, name: Name): void {
    const key = keyOf(value)
    const none = { block: undefined, isValid: undefined, cancelRequest: () => {}, job: undefined }
    const candidate: Candidate = { value, names: [name], told: 0, ...none }
    if (!this.#keep(candidate)) return
    const block = this.#unnamed.get(key)
    this.#unnamed.delete(key)
    if (block !== undefined) return this.#found(candidate, block)
    // The block may be on disk already, from before a restart or from an earlier round.
    this.#enqueue(candidate, () => this.#recover(candidate))
    this.#requestLater(candidate)
  }

  /**
   * Stores a candidate, and evicts the one furthest from the current round if there are too many.
   *
   * @returns false if the new candidate was evicted
   */
  #keep(candidate: Candidate): boolean {
    this.#candidates.set(keyOf(candidate.value), candidate)
    if (this.#candidates.size <= this.#init.options.maxBlocks) return true
    const furthest = [...this.#candidates.values()].reduce((far, one) =>
      this.#roundDistance(one) > this.#roundDistance(far) ? one : far,
    )
    furthest.cancelRequest()
    this.#candidates.delete(keyOf(furthest.value))
    return furthest !== candidate
  }

  #roundDistance({ names }: Candidate): number {
    return Math.abs(names.at(-1)!.round - this.round)
  }

  #requestLater(candidate: Candidate): void {
    candidate.cancelRequest = this.#init.clock.after(this.#init.options.blockMs, () => {
      this.#init.transport.requestBlock(this.#init.height, candidate.value)
      this.#requestLater(candidate)
    })
  }

  #found(candidate: Candidate, block: ProposedBlock): void {
    if (candidate.block !== undefined || this.#isClosed) return
    candidate.block = block
    candidate.cancelRequest()
    this.#enqueue(candidate, () => this.#check(candidate, block))
  }

  #enqueue(candidate: Candidate, job: () => Promise<void>): void {
    candidate.job = job
    this.#work = this.#work.then(() => this.#workOnNearest()).catch((cause: unknown) => this.#init.onFail(cause))
  }

  /** Handles the nearest round first, so that proposals for distant rounds cannot delay the current one. */
  async #workOnNearest(): Promise<void> {
    const waiting = [...this.#candidates.values()].filter(({ job }) => job !== undefined)
    if (this.#isClosed || waiting.length === 0) return
    const nearest = waiting.reduce((near, one) => (this.#roundDistance(one) < this.#roundDistance(near) ? one : near))
    const { job } = nearest
    nearest.job = undefined
    await job!()
  }

  /** A block on disk needs no check, because only valid blocks are persisted. */
  async #recover(candidate: Candidate): Promise<void> {
    const block = await this.#init.application.read(candidate.value)
    if (block === undefined || candidate.block !== undefined) return
    candidate.block = block
    candidate.cancelRequest()
    this.#setValidity(candidate, true)
  }

  async #check(candidate: Candidate, block: ProposedBlock): Promise<void> {
    const { application, events } = this.#init
    const { proposer } = candidate.names[0]!
    const code = await application.check(block, proposer)
    if (this.#isClosed) return
    if (code === undefined) await application.persist(block)
    else events.onInvalidBlock?.(code, proposer)
    this.#setValidity(candidate, code === undefined)
  }

  #setValidity(candidate: Candidate, isValid: boolean): void {
    candidate.isValid = isValid
    if (isValid) this.#onValid(candidate.value)
    this.#notifyEngine(candidate)
  }

  #notifyEngine(candidate: Candidate): void {
    const { value, names, isValid } = candidate
    if (isValid === undefined) return
    while (candidate.told < names.length && !this.#isClosed)
      this.#init.give({ type: 'block', value, valid: isValid, ...names[candidate.told++]! })
  }
}

function isNamed(names: readonly Name[], round: number): boolean {
  return names.some((name) => name.round === round)
}

export interface ProposalBuilderInit {
  readonly application: Pick<Application, 'propose' | 'persist'>
  /** Called when the block is durable, unless its round has ended. */
  onBuilt(round: number, block: ProposedBlock): void
  /** Called when the application could not build a block. */
  onFailed(round: number, cause: unknown): void
  /** Called when the disk fails. */
  onFail(cause: unknown): void
}

/** Builds the blocks that this node proposes, one at a time. A build is aborted when its round ends. */
export class ProposalBuilder {
  readonly #init: ProposalBuilderInit
  #round = -1
  #controller = new AbortController()
  /** These two promises never reject. */
  #building: Promise<unknown> = Promise.resolve()
  #persisting: Promise<void> = Promise.resolve()

  constructor(init: ProposalBuilderInit) {
    this.#init = init
  }

  begin(round: number): void {
    this.end()
    this.#round = round
    this.#controller = new AbortController()
    this.#building = Promise.all([this.#building, this.#build(round, this.#controller.signal)])
  }

  /** Aborts the current build if it is for a round earlier than `before`. */
  end(before = Infinity): void {
    if (this.#round < before) this.#controller.abort(ROUND_OVER)
  }

  /** Resolves when no block is being written. */
  async persisted(): Promise<void> {
    await this.#persisting
  }

  /** Resolves when all builds have finished or been aborted. */
  async settled(): Promise<void> {
    await this.#building
  }

  async #build(round: number, signal: AbortSignal): Promise<void> {
    let block: ProposedBlock
    try {
      block = await this.#init.application.propose(round, signal)
    } catch (cause) {
      return signal.aborted ? undefined : this.#init.onFailed(round, cause)
    }
    if (signal.aborted) return
    this.#persisting = this.#persist(block)
    await this.#persisting
    if (!signal.aborted) this.#init.onBuilt(round, block)
  }

  async #persist(block: ProposedBlock): Promise<void> {
    try {
      await this.#init.application.persist(block)
    } catch (cause) {
      this.end()
      this.#init.onFail(cause)
    }
  }
}
