import { CodedError } from '../../protocols/shared/errors.ts'
import { keyOf } from '../../protocols/shared/key-of.ts'
import { equalBytes } from '../light/bytes.ts'
import type { EngineInput } from '../../wasm/bft/types.ts'
import type { Application, BftEvents, BftOptions, Clock, ProposedBlock, Transport } from './ports.ts'

/** Two different proposals prove that a proposer contradicts itself; more would only cost work. */
const MAX_PROPOSED_IN_ROUND = 2
/** Made once: `abort` without a reason makes an error, with its stack, three times an epoch. */
const ROUND_OVER = new CodedError('E_ABORTED', 'the round is over')

/** A proposal, or the votes of a third, for a value: a reason to fetch and check its block. */
export interface Name {
  readonly round: number
  readonly validRound: number
  readonly proposer: Uint8Array
}

interface Candidate {
  readonly value: Uint8Array
  /** one for each round */
  readonly names: Name[]
  /** how many of the names the engine was told of */
  told: number
  block: ProposedBlock | undefined
  /** undefined until it is checked, and durable where it is valid */
  isValid: boolean | undefined
  cancelRequest: () => void
  /** the next step for it: read it from disk, or check it */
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
  /** application or disk failed */
  onFail(cause: unknown): void
}

/**
 * The blocks that others propose at one height. A block is checked and made durable once it is here and is named by a
 * proposal or by the votes of a third, in either order; then the engine is told, for each round in which it was proposed.
 * The disk keeps all of them until the height is over, for any may still be decided. That is bounded: two proposals a
 * round at most, and as each round is longer than the one before, some hundred rounds fit into a day without a decision.
 */
export class ProposedBlocks {
  /** the round that this node is in */
  round = -1
  readonly #init: ProposedBlocksInit
  readonly #candidates = new Map<string, Candidate>()
  readonly #unnamed = new Map<string, ProposedBlock>()
  /** by round, what its proposer proposed, here or forgotten */
  readonly #proposed = new Map<number, Set<string>>()
  /** one after another; never rejects */
  #work: Promise<void> = Promise.resolve()
  #isClosed = false
  #onValid = (_value: Uint8Array) => {}

  constructor(init: ProposedBlocksInit) {
    this.#init = init
  }

  /** A round's proposer has proposed the value; its signature is checked. */
  propose(value: Uint8Array, name: Name): void {
    const key = keyOf(value)
    const proposed = this.#proposed.get(name.round) ?? new Set()
    if (proposed.size >= MAX_PROPOSED_IN_ROUND && !proposed.has(key)) return
    this.#proposed.set(name.round, proposed.add(key))
    this.name(value, name)
  }

  /** An honest validator has seen the value, for a third voted for it. */
  name(value: Uint8Array, name: Name): void {
    if (this.#isClosed) return
    const candidate = this.#candidates.get(keyOf(value))
    if (candidate === undefined) return this.#want(value, name)
    if (isNamed(candidate.names, name.round)) return
    candidate.names.push(name)
    this.#tell(candidate)
  }

  /** @param block - its bytes are those that its value names; one of a round that is over must be named already */
  add(round: number, block: ProposedBlock): void {
    const key = keyOf(block.value)
    const candidate = this.#candidates.get(key)
    if (candidate !== undefined) return this.#found(candidate, block)
    if (round < this.round || this.#isClosed) return
    this.#unnamed.set(key, block)
    if (this.#unnamed.size > this.#init.options.maxUnnamedBlocks)
      this.#unnamed.delete(this.#unnamed.keys().next().value!)
  }

  /** A block that this node proposes itself; it is durable. */
  addOwn(block: ProposedBlock, name: Name): void {
    const done = { told: 1, isValid: true, cancelRequest: () => {}, job: undefined }
    this.#keep({ value: block.value, names: [name], block, ...done })
  }

  /** @returns a block that was checked and made durable, or built here */
  async get(value: Uint8Array): Promise<ProposedBlock | undefined> {
    return this.#candidates.get(keyOf(value))?.block ?? this.#init.application.read(value)
  }

  /** Resolves when a decided block is here; it is asked for until then. */
  async found(value: Uint8Array, name: Name): Promise<void> {
    if ((await this.get(value)) !== undefined) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#onValid = (valid) => equalBytes(valid, value) && resolve()
    this.name(value, name)
    await promise
  }

  /** Whether a block that was proposed in a round is here. */
  has(round: number): boolean {
    return [...this.#candidates.values()].some(({ block, names }) => block !== undefined && isNamed(names, round))
  }

  /** Tells the engine of all blocks once more: a new one knows of none. */
  tellAgain(): void {
    for (const candidate of this.#candidates.values()) {
      candidate.told = 0
      this.#tell(candidate)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const { cancelRequest } of this.#candidates.values()) cancelRequest()
  }

  /** Resolves when the application no longer works for it. */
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
    // It may be durable here: from before a restart, or since a round long ago.
    this.#enqueue(candidate, () => this.#recover(candidate))
    this.#requestLater(candidate)
  }

  /** Drops the candidate furthest from the present round when there are too many. @returns whether this one stays */
  #keep(candidate: Candidate): boolean {
    this.#candidates.set(keyOf(candidate.value), candidate)
    if (this.#candidates.size <= this.#init.options.maxBlocks) return true
    const furthest = [...this.#candidates.values()].reduce((far, one) =>
      this.#farness(one) > this.#farness(far) ? one : far,
    )
    furthest.cancelRequest()
    this.#candidates.delete(keyOf(furthest.value))
    return furthest !== candidate
  }

  /** rounds from the present one */
  #farness({ names }: Candidate): number {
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

  /** Takes the nearest round first, so that proposals for rounds far ahead do not hold up the present one. */
  async #workOnNearest(): Promise<void> {
    const waiting = [...this.#candidates.values()].filter(({ job }) => job !== undefined)
    if (this.#isClosed || waiting.length === 0) return
    const nearest = waiting.reduce((near, one) => (this.#farness(one) < this.#farness(near) ? one : near))
    const { job } = nearest
    nearest.job = undefined
    await job!()
  }

  /** A block on disk was checked before it was written. */
  async #recover(candidate: Candidate): Promise<void> {
    const block = await this.#init.application.read(candidate.value)
    if (block === undefined || candidate.block !== undefined) return
    candidate.block = block
    candidate.cancelRequest()
    this.#judge(candidate, true)
  }

  async #check(candidate: Candidate, block: ProposedBlock): Promise<void> {
    const { application, events } = this.#init
    const { proposer } = candidate.names[0]!
    const code = await application.check(block, proposer)
    if (this.#isClosed) return
    if (code === undefined) await application.persist(block)
    else events.onInvalidBlock?.(code, proposer)
    this.#judge(candidate, code === undefined)
  }

  #judge(candidate: Candidate, isValid: boolean): void {
    candidate.isValid = isValid
    if (isValid) this.#onValid(candidate.value)
    this.#tell(candidate)
  }

  #tell(candidate: Candidate): void {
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
  /** the block is durable, and its round is not over */
  onBuilt(round: number, block: ProposedBlock): void
  /** there will be no block */
  onFailed(round: number, cause: unknown): void
  /** the disk failed */
  onFail(cause: unknown): void
}

/** Builds the blocks that this node proposes: one at a time, given up when its round is over. */
export class ProposalBuilder {
  readonly #init: ProposalBuilderInit
  #round = -1
  #controller = new AbortController()
  /** neither ever rejects */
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

  /** @param before - only what is built for an earlier round */
  end(before = Infinity): void {
    if (this.#round < before) this.#controller.abort(ROUND_OVER)
  }

  /** Resolves when no block is being written. */
  async persisted(): Promise<void> {
    await this.#persisting
  }

  /** Resolves when the application has given up every block that it was building. */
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
