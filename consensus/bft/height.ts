import { keyOf } from '../../protocols/shared/key-of.ts'
import { equalBytes } from '../light/bytes.ts'
import { ProposalBuilder, ProposedBlocks } from './blocks.ts'
import { HeightEngine, type EngineSource } from './engine-host.ts'
import type {
  BftMessage,
  CommitCertificate,
  EngineEffect,
  EngineInput,
  Equivocation,
  Validator,
  Vote,
} from '../../wasm/bft/types.ts'
import { Outbox } from './outbox.ts'
import type { PendingMessages } from './pending-messages.ts'
import type { BftInit, BftOptions, ProposedBlock } from './ports.ts'
import { SafetyGuard } from './safety-guard.ts'
import { Timeouts } from './timers.ts'

export interface HeightInit {
  readonly number: number
  readonly validators: readonly Validator[]
  readonly node: BftInit
  readonly options: BftOptions
  readonly engines: EngineSource
  /** The messages and blocks that arrived while no engine was running. */
  readonly pending: PendingMessages
  /** Called when the disk, the application or the engine fails permanently. */
  onFail(cause: unknown): void
}

type HeldEffect =
  | Exclude<EngineEffect, { readonly type: 'log' | 'timeout' | 'cancelTimeouts' }>
  | { readonly type: 'block'; readonly round: number; readonly block: ProposedBlock }

/**
 * Runs one height on a validator. It passes inputs to the engine and carries out the effects, in the order that
 * docs/internals/consensus.md describes under "The driver", until the engine decides.
 */
export class Height {
  round = -1
  proposer: Uint8Array | undefined
  readonly #init: HeightInit
  readonly #engine: HeightEngine
  readonly #timeouts: Timeouts
  readonly #blocks: ProposedBlocks
  readonly #builder: ProposalBuilder
  readonly #votes: VoteTally
  readonly #guard: SafetyGuard
  readonly #ended = Promise.withResolvers<CommitCertificate | undefined>()
  #outbox: Outbox<HeldEffect>
  #certificate: CommitCertificate | undefined
  /** True once the engine accepts no more inputs. */
  #isDone = false
  #isOver = false
  /** The first round that this process has seen from its beginning. */
  #firstFullRound = 0

  constructor(init: HeightInit) {
    const { number: height, node, options, onFail } = init
    const { application, transport, clock, events } = node
    this.#init = init
    this.#outbox = this.#newOutbox()
    this.#votes = new VoteTally(init.validators)
    this.#guard = new SafetyGuard(node.key, init.validators)
    this.#engine = this.#newEngine()
    this.#timeouts = new Timeouts(clock, options, (timeout) => this.#give({ type: 'timeout', timeout }))
    const give = (input: EngineInput) => void this.#give(input)
    this.#blocks = new ProposedBlocks({ height, application, transport, clock, events, options, give, onFail })
    const onBuilt = (round: number, block: ProposedBlock) => this.#propose(round, block)
    const onFailed = (round: number, cause: unknown) => events.onProposalFailed?.(round, cause)
    this.#builder = new ProposalBuilder({ application, onBuilt, onFailed, onFail })
  }

  /** Resolves with the certificate once all messages of the decision are sent, or with undefined after `leave`. */
  decide(): Promise<CommitCertificate | undefined> {
    this.#engine.start()
    return this.#ended.promise
  }

  get isRunning(): boolean {
    return this.#engine.isRunning && !this.#isDone
  }

  receive(from: Uint8Array, bytes: Uint8Array): void {
    if (!this.#give({ type: 'message', bytes }, { from })) return
    const message = decoded(this.#init.node, bytes)
    if (message !== undefined) this.#note(message)
  }

  receiveBlock(round: number, block: ProposedBlock): void {
    this.#blocks.add(round, block)
  }

  block(value: Uint8Array): Promise<ProposedBlock | undefined> {
    return this.#blocks.get(value)
  }

  /** Ends the height, decided or not, and sends nothing more. It is safe to call more than once. */
  leave(): void {
    this.#end(undefined)
  }

  /** Resolves when no write or block check is pending. It does not wait for an aborted build; `built` does. */
  async settled(): Promise<void> {
    await this.#engine.settled()
    await this.#outbox.settled()
    await this.#blocks.settled()
    await this.#builder.persisted()
  }

  /** Resolves when all block builds have returned. */
  async built(): Promise<void> {
    await this.#builder.settled()
  }

  #newEngine(): HeightEngine {
    const { number, validators, node, engines, onFail } = this.#init
    const onStart = (records: readonly Uint8Array[]) => this.#started(records)
    const onEffects = (effects: readonly EngineEffect[]) => this.#take(effects)
    const [onRunning, onTrap] = [() => this.#drain(), () => this.#trapped()]
    return new HeightEngine({ number, validators, node, engines, onStart, onEffects, onRunning, onTrap, onFail })
  }

  #newOutbox(): Outbox<HeldEffect> {
    return new Outbox<HeldEffect>({
      append: (records) => this.#init.node.wal.append(this.#init.number, records),
      release: (effect) => this.#release(effect),
      // The decision may depend on this node's own precommit, so the height ends only after that is sent.
      onEmpty: () => this.#certificate !== undefined && this.#conclude(this.#certificate),
      onFail: this.#init.onFail,
    })
  }

  #started(records: readonly Uint8Array[]): void {
    this.#outbox = this.#newOutbox()
    if (records.length > 0) this.#firstFullRound = Infinity
    for (const record of records) {
      const message = decoded(this.#init.node, record)
      if (message !== undefined) this.#guard.recall(message)
    }
  }

  /** Delivers the messages and blocks that arrived while no engine was running. */
  #drain(): void {
    const { pending } = this.#init
    this.#blocks.tellAgain()
    for (const { round, block } of pending.takeBlocks()) this.receiveBlock(round, block)
    for (const { from, bytes } of pending.take()) this.receive(from, bytes)
  }

  /**
   * @param last - an effect to carry out after all effects of the input
   * @returns whether the engine accepted the input
   */
  #give(input: EngineInput, { from, last }: { from?: Uint8Array; last?: HeldEffect } = {}): boolean {
    const effects = this.isRunning ? this.#engine.input(input, from) : undefined
    if (effects !== undefined) this.#take(effects, last)
    return effects !== undefined
  }

  /**
   * Timers are set at once. A decision waits only for the effects before it, because the commit stores its certificate.
   * Every other effect waits until the log records before it are durable.
   */
  #take(effects: readonly EngineEffect[], last?: HeldEffect): void {
    for (const effect of effects) {
      if (effect.type === 'timeout') this.#timeouts.set(effect.timeout)
      else if (effect.type === 'cancelTimeouts') this.#timeouts.cancelAll()
      else if (effect.type === 'log') this.#outbox.log(effect.record)
      else if (effect.type === 'decide') this.#outbox.follow(effect)
      else this.#outbox.hold(effect)
      if (effect.type === 'decide') this.#isDone = true
    }
    if (last !== undefined) this.#outbox.hold(last)
    if (this.#isDone) this.#cancelTimersAndBuild()
    this.#outbox.pump()
  }

  #release(effect: HeldEffect): void {
    try {
      const message = effect.type === 'publish' ? decoded(this.#init.node, effect.bytes) : undefined
      if (message !== undefined) this.#guard.checkMessage(message)
      if (effect.type === 'decide') this.#guard.checkDecision(effect.certificate)
    } catch (cause) {
      return this.#init.onFail(cause)
    }
    this.#perform(effect)
  }

  #perform(effect: HeldEffect): void {
    const { transport } = this.#init.node
    const { number: height } = this.#init
    if (effect.type === 'publish') transport.publish(height, effect.bytes)
    else if (effect.type === 'block') transport.publishBlock(height, effect.round, effect.block)
    else if (effect.type === 'restream') this.#restream(effect.round, effect.value)
    else if (effect.type === 'round') this.#enter(effect.round, effect.proposer)
    else if (effect.type === 'getValue') this.#builder.begin(effect.round)
    else if (effect.type === 'decide') this.#certificate = effect.certificate
    else this.#reportEquivocation(effect.evidence)
  }

  #enter(round: number, proposer: Uint8Array): void {
    const { events } = this.#init.node
    const isMissed = this.round >= this.#firstFullRound && !this.#blocks.has(this.round)
    if (this.proposer !== undefined && isMissed) events.onMissedProposal?.(this.proposer)
    if (this.#firstFullRound === Infinity) this.#firstFullRound = round + 1
    this.round = this.#blocks.round = round
    this.proposer = proposer
    this.#builder.end(round)
    events.onRound?.(this.#init.number, round, proposer)
  }

  #reportEquivocation(equivocation: Equivocation): void {
    this.#init.node.application.evidence(equivocation)
    this.#init.node.events.onEquivocation?.(equivocation)
  }

  #propose(round: number, block: ProposedBlock): void {
    if (!this.isRunning) return
    this.#blocks.addOwn(block, { round, validRound: -1, proposer: this.#init.node.key })
    this.#give({ type: 'propose', round, value: block.value }, { last: { type: 'block', round, block } })
  }

  #restream(round: number, value: Uint8Array): void {
    const send = (block: ProposedBlock | undefined) => {
      if (block === undefined || this.#isOver) return
      this.#init.node.transport.publishBlock(this.#init.number, round, block)
    }
    this.#blocks.get(value).then(send).catch(this.#init.onFail)
  }

  /**
   * Notes which blocks a message makes necessary. The engine has verified its signature, but a proposal may still be
   * signed by a validator that is not the round's proposer.
   */
  #note(message: BftMessage): void {
    const { validators, number, node } = this.#init
    if (message.type === 'round' || message.value === undefined) return
    const { round, value } = message
    const proposer = node.proposerOf(validators, number, round)
    if (message.type === 'proposal') {
      const name = { round, validRound: message.polRound, proposer }
      if (equalBytes(message.validator, proposer)) this.#blocks.propose(value, name)
    } else if (message.type === 'polka' || this.#votes.note(message)) {
      this.#blocks.name(value, { round, validRound: -1, proposer })
    }
  }

  /** Drops the effects that were not durable. This is safe because no peer has seen them. */
  #trapped(): Promise<void> {
    this.#cancelTimersAndBuild()
    this.#outbox.close()
    return this.#outbox.settled()
  }

  #cancelTimersAndBuild(): void {
    this.#timeouts.cancelAll()
    this.#builder.end()
  }

  /**
   * Ends the height once the decided block is available. Replaying the log can reach a decision whose block is missing,
   * if the epoch store was moved away or restored. The block is then fetched from the other validators, if there are
   * any.
   */
  #conclude(certificate: CommitCertificate): void {
    const { validators, number, node, onFail } = this.#init
    const { round, value } = certificate
    const name = { round, validRound: -1, proposer: node.proposerOf(validators, number, round) }
    const isHere = validators.length > 1 ? this.#blocks.found(value, name) : Promise.resolve()
    isHere.then(() => this.#end(certificate)).catch(onFail)
  }

  #end(certificate: CommitCertificate | undefined): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#isDone = true
    this.#cancelTimersAndBuild()
    this.#blocks.close()
    this.#outbox.close()
    this.#engine.end()
    this.#ended.resolve(certificate)
  }
}

/**
 * Tracks each validator's latest vote. If over a third of the power voted for a value, an honest validator has seen it.
 */
class VoteTally {
  readonly #powers: ReadonlyMap<string, number>
  readonly #total: number
  readonly #last = new Map<string, string>()

  constructor(validators: readonly Validator[]) {
    this.#powers = new Map(validators.map(({ key, power }) => [keyOf(key), power]))
    this.#total = validators.reduce((sum, { power }) => sum + power, 0)
  }

  /**
   * Records a vote.
   *
   * @returns whether more than a third of the power now votes for its value
   */
  note({ validator, value }: Pick<Vote, 'validator' | 'value'>): boolean {
    const who = keyOf(validator)
    if (value === undefined || !this.#powers.has(who)) return false
    const what = keyOf(value)
    this.#last.set(who, what)
    let power = 0
    for (const [one, last] of this.#last) if (last === what) power += this.#powers.get(one)!
    return power * 3 > this.#total
  }
}

/** @returns undefined if the bytes are not a valid message */
export function decoded({ decode }: Pick<BftInit, 'decode'>, bytes: Uint8Array): BftMessage | undefined {
  try {
    return decode(bytes)
  } catch {
    return undefined
  }
}
