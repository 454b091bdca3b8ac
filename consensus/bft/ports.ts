import type {
  BftMessage,
  CommitCertificate,
  CreateEngine,
  EngineRefusalCode,
  Equivocation,
  Validator,
} from '../../wasm/bft/types.ts'

/**
 * The write-ahead log, which keeps a validator from contradicting itself after a crash. Failed writes are not retried.
 */
export interface Wal {
  /**
   * Returns the records of this height in order.
   *
   * @throws if the log is damaged before its tail
   */
  read(height: number): Promise<Uint8Array[]>
  /**
   * The records must be durable when the promise resolves. The driver makes one call at a time.
   *
   * @throws on any disk failure
   */
  append(height: number, records: readonly Uint8Array[]): Promise<void>
}

/** A proposed epoch: its value is the CID of its header. */
export interface ProposedBlock {
  /** CID bytes */
  readonly value: Uint8Array
  /** The encoded header and lists, at most MAX_BLOCK_BYTES. */
  readonly bytes: Uint8Array
}

/** The replicated application. A block's validity must depend only on its bytes and the previous epoch. */
export interface Application {
  /** The height of the last final epoch on this node; 0 for the genesis. */
  readonly height: number
  /** The validators of `height + 1`. */
  readonly validators: readonly Validator[]
  /** Whether there is anything new to agree on, so that the idle pace does not apply. */
  readonly isBusy: boolean
  /** Whether something that this node's precommit should name is still expected. The height then begins later. */
  readonly isIncomplete?: boolean | undefined
  /** Builds the block of `height + 1`, and fetches any required content that this node lacks. */
  propose(round: number, signal: AbortSignal): Promise<ProposedBlock>
  /**
   * Checks a block of `height + 1` from its bytes alone. It must not throw.
   *
   * @returns an error code if the block is invalid
   */
  check(block: ProposedBlock, proposer: Uint8Array): Promise<string | undefined>
  /** Returns the vote extension for this node's precommit at `height + 1`. */
  extension(round: number, value: Uint8Array): Uint8Array
  isExtension(validator: Uint8Array, bytes: Uint8Array): boolean
  /**
   * The driver may vote for the block once the promise resolves. The block must be durable by then, or become durable
   * with the next append to the log, for which every vote waits.
   */
  persist(block: ProposedBlock): Promise<void>
  /** Reads a persisted block of `height + 1`, for example after a restart. */
  read(value: Uint8Array): Promise<ProposedBlock | undefined>
  /** Stores a decided block with its state and certificate atomically and durably. `height` must then have advanced. */
  commit(block: ProposedBlock, certificate: CommitCertificate): Promise<void>
  /** Receives two conflicting messages of one validator, with verified signatures, to propose as evidence later. */
  evidence(equivocation: Equivocation): void
}

/** Sends to the other validators. The methods must not block or throw, and drop what exceeds their bounded queues. */
export interface Transport {
  /** Broadcasts a message of the engine. */
  publish(height: number, bytes: Uint8Array): void
  /** Broadcasts the block of a proposal in parts. */
  publishBlock(height: number, round: number, block: ProposedBlock): void
  /** Asks the validators for a block that a proposal or votes refer to, but that has not arrived. */
  requestBlock(height: number, value: Uint8Array): void
}

/** The clock is injected so that tests can run a whole mesh in virtual time. */
export interface Clock {
  /** Returns monotonic time in milliseconds. */
  now(): number
  /**
   * Calls `run` once after `ms`. With 0, it runs after the callbacks that are already due.
   *
   * @returns a function that cancels the timer
   */
  after(ms: number, run: () => void): () => void
}

export interface BftOptions {
  /** The proposal timeout of round 0, and its increase with each round. */
  readonly proposeMs: number
  readonly proposeStepMs: number
  /** The prevote and precommit timeout of round 0, and its increase with each round. */
  readonly voteMs: number
  readonly voteStepMs: number
  /** The time after which the latest votes are sent again. */
  readonly rebroadcastMs: number
  /** The time before a missing block is requested, and between requests. */
  readonly blockMs: number
  /** How long more than a third of the power must be ahead before `onBehind` is called, and the time between calls. */
  readonly behindMs: number
  /** The same delay if fewer validators are ahead. They may have decided with a vote that the others missed. */
  readonly stuckMs: number
  /** The limits, per height, on blocks that proposals or votes refer to, and on blocks that nothing refers to yet. */
  readonly maxBlocks: number
  readonly maxUnnamedBlocks: number
}

// The first timeouts leave ample room for three message delays between continents. A block of 1 MiB takes longer.
export const BFT_OPTIONS: BftOptions = {
  proposeMs: 1_000,
  proposeStepMs: 500,
  voteMs: 500,
  voteStepMs: 500,
  rebroadcastMs: 1_000,
  blockMs: 400,
  behindMs: 500,
  stuckMs: 5_000,
  maxBlocks: 8,
  maxUnnamedBlocks: 4,
}

/** The minimum time from a decision to the start of the next height. `idleEpochMs` applies while nothing is new. */
export interface Pace {
  readonly epochMs: number
  readonly idleEpochMs: number
}

/** Notifications for the owner of the driver. The callbacks must not throw. Keys are raw ed25519 keys. */
export interface BftEvents {
  /** A round has begun on this validator. */
  onRound?(height: number, round: number, proposer: Uint8Array): void
  /** An epoch that this validator decided is final. `ms` is the time from the start of the height to the decision. */
  onDecided?(height: number, decision: { readonly round: number; readonly ms: number }): void
  /** An epoch that was decided elsewhere is now final on this node. */
  onSynced?(height: number): void
  /** Other validators claim to be deciding `height`. This unverified hint comes at most once per `behindMs`. */
  onBehind?(height: number): void
  /** The engine trapped and is being rebuilt from the log. */
  onTrap?(cause: unknown): void
  /** A message was refused because it is invalid, or is for the wrong height or round. */
  onRefused?(code: EngineRefusalCode, from: Uint8Array): void
  /** A message was dropped because its sender is not a validator, its height is too far off, or a buffer is full. */
  onDropped?(from: Uint8Array): void
  /** A round ended without its proposer's block having arrived. */
  onMissedProposal?(proposer: Uint8Array): void
  /** A proposed block failed the application's check. */
  onInvalidBlock?(code: string, proposer: Uint8Array): void
  /** This node is the proposer but could not build a block, so the round has no proposal. */
  onProposalFailed?(round: number, cause: unknown): void
  onEquivocation?(equivocation: Equivocation): void
  /** The disk or the application failed. The driver has stopped and must not be restarted automatically. */
  onFatal(cause: unknown): void
}

export interface BftInit {
  /** CID of the genesis, 36 bytes */
  readonly mesh: Uint8Array
  /** This node's raw ed25519 seed (32 bytes) and its public key. */
  readonly seed: Uint8Array
  readonly key: Uint8Array
  /** Must return a fresh instance each time, because a trap corrupts the previous one. */
  readonly loadEngine: () => Promise<CreateEngine>
  /** @throws if the bytes are not a valid message */
  readonly decode: (bytes: Uint8Array) => BftMessage
  /** Returns the key of a round's proposer. The result must match the engine's own choice. */
  readonly proposerOf: (validators: readonly Validator[], height: number, round: number) => Uint8Array
  /** Checks that a block's bytes match its value, because a peer can send any bytes under that value. */
  readonly matches: (block: ProposedBlock) => boolean
  /** Returns the pace from the policy of the next height. It is called again for each wait. */
  readonly pace: () => Pace
  readonly wal: Wal
  readonly application: Application
  readonly transport: Transport
  readonly clock: Clock
  readonly events: BftEvents
  readonly options?: Partial<BftOptions>
}
