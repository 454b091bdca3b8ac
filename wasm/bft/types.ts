/**
 * The length of a CIDv1 (dag-cbor, sha2-256). A value is the CID of an epoch's header, and a mesh id that of a genesis.
 */
export const VALUE_BYTES = 36
export const KEY_BYTES = 32
export const SIGNATURE_BYTES = 64
/** The size limit of one vote extension. */
export const MAX_EXTENSION_BYTES = 65_536
/**
 * The size limit of a message between validators. It fits a round certificate of 64, or a vote with the longest
 * extension.
 */
export const MAX_MESSAGE_BYTES = 131_072
/** The limit on validators at one height. An engine refuses to start with more. */
export const MAX_VALIDATORS = 64
/** The total power of a set must stay below this. */
export const MAX_TOTAL_POWER = 2 ** 33

/** Who votes on epochs, and with how much power. */
export interface Validator {
  /** raw ed25519 key, which is the node's identity; validators are ordered by it, bytewise */
  readonly key: Uint8Array
  /** whole, ≥ 1 */
  readonly power: number
}

export type VoteKind = 'prevote' | 'precommit'
export type TimeoutKind = 'propose' | 'prevote' | 'precommit' | 'rebroadcast'

export interface Timeout {
  readonly kind: TimeoutKind
  readonly round: number
}

export interface SignedExtension {
  readonly bytes: Uint8Array
  readonly signature: Uint8Array
}

export interface Vote {
  readonly type: 'vote'
  readonly kind: VoteKind
  readonly height: number
  readonly round: number
  /** undefined votes for no value */
  readonly value: Uint8Array | undefined
  readonly validator: Uint8Array
  readonly signature: Uint8Array
  /** Present in every precommit for a value, and in no other vote. */
  readonly extension: SignedExtension | undefined
}

export interface Proposal {
  readonly type: 'proposal'
  readonly height: number
  readonly round: number
  readonly value: Uint8Array
  /** the earlier round in which a quorum prevoted the value, −1 for none */
  readonly polRound: number
  readonly validator: Uint8Array
  readonly signature: Uint8Array
}

/** Signed prevotes of a quorum for one value. */
export interface PolkaCertificate {
  readonly type: 'polka'
  readonly height: number
  readonly round: number
  readonly value: Uint8Array
  readonly signatures: readonly { readonly validator: Uint8Array; readonly signature: Uint8Array }[]
}

/** Votes that justify entering a later round. */
export interface RoundCertificate {
  readonly type: 'round'
  readonly height: number
  readonly round: number
  /**
   * The kind of proof: `precommit` is a quorum of precommits for any values, and `skip` is more than a third of the
   * power.
   */
  readonly cause: 'precommit' | 'skip'
  readonly votes: readonly {
    readonly kind: VoteKind
    readonly value: Uint8Array | undefined
    readonly validator: Uint8Array
    readonly signature: Uint8Array
  }[]
}

/** What validators say to each other: opaque between `encodeMessage` and `decodeMessage` of `messages.ts`. */
export type BftMessage = Vote | Proposal | PolkaCertificate | RoundCertificate

/** Precommits of more than 2/3 of the power for one value at one height, in the order of the keys. */
export interface CommitCertificate {
  readonly height: number
  readonly round: number
  readonly value: Uint8Array
  readonly signatures: readonly {
    readonly validator: Uint8Array
    readonly signature: Uint8Array
    /** Absent if the certificate carries only the decision. */
    readonly extension?: SignedExtension
  }[]
}

/** Two messages of one validator that contradict each other. */
export type Equivocation =
  | { readonly type: 'votes'; readonly first: Vote; readonly second: Vote }
  | { readonly type: 'proposals'; readonly first: Proposal; readonly second: Proposal }

export type EngineInput =
  /** the height begins: round 0, or where the log had got to */
  | { readonly type: 'start' }
  /** Another validator's message as it was received. It is refused early if it is not for this height. */
  | { readonly type: 'message'; readonly bytes: Uint8Array }
  | { readonly type: 'timeout'; readonly timeout: Timeout }
  /** the value asked for by `getValue`; its block is durable */
  | { readonly type: 'propose'; readonly round: number; readonly value: Uint8Array }
  /** the block of a proposal was received, checked and (when valid) made durable */
  | {
      readonly type: 'block'
      readonly round: number
      readonly validRound: number
      readonly proposer: Uint8Array
      readonly value: Uint8Array
      readonly valid: boolean
    }

/** What the host has to do, strictly in this order. */
export type EngineEffect =
  /** append to the log; everything after it in the list but `timeout` waits until it is durable */
  | { readonly type: 'log'; readonly record: Uint8Array }
  | { readonly type: 'publish'; readonly bytes: Uint8Array }
  | { readonly type: 'timeout'; readonly timeout: Timeout }
  | { readonly type: 'cancelTimeouts' }
  | { readonly type: 'round'; readonly round: number; readonly proposer: Uint8Array }
  /** this node proposes in this round: build a block, make it durable, `propose` it */
  | { readonly type: 'getValue'; readonly round: number }
  /** publish the block's parts again, with the proposal of `round` */
  | { readonly type: 'restream'; readonly round: number; readonly validRound: number; readonly value: Uint8Array }
  /** once per height; the certificate is this node's own, checked, with every extension it holds */
  | { readonly type: 'decide'; readonly certificate: CommitCertificate }
  | { readonly type: 'equivocation'; readonly evidence: Equivocation }

/** What an engine of one height starts from. */
export interface EngineStart {
  /** The mesh id, 36 bytes. It is part of everything that is signed. */
  readonly mesh: Uint8Array
  readonly height: number
  /** The validators of this height. If this node is not one of them, it only listens. */
  readonly validators: readonly Validator[]
  /** raw ed25519 seed, 32 bytes */
  readonly seed: Uint8Array
  /** The log's records of this height, in order. The engine never signs anything that contradicts them. */
  readonly log: readonly Uint8Array[]
}

/** The callbacks that an engine calls while it handles an input. They are synchronous and must not throw. */
export interface EngineHost {
  /** Returns this node's vote extension, ≤ 64 KiB. It is never called twice for one (round, value) of a height. */
  extension(round: number, value: Uint8Array): Uint8Array
  /** Whether another validator's vote extension is well formed. Its signature has already been checked. */
  isExtension(validator: Uint8Array, bytes: Uint8Array): boolean
}

/**
 * The consensus logic of one validator at one height. It uses no clock, sockets or disk.
 *
 * @throws EngineRefusal for an input it cannot take; it goes on as if the input had not come
 * @throws whatever else: the instance is poisoned and must be made anew from the log
 */
export interface Engine {
  input(input: EngineInput): EngineEffect[]
  free(): void
}

export type CreateEngine = (start: EngineStart, host: EngineHost) => Engine

/**
 * E_BFT_INPUT: out of range or out of place. Of a message: E_BFT_MESSAGE not decodable; E_BFT_HEIGHT not of this height;
 * E_BFT_ROUND too far ahead; E_BFT_VALIDATOR of nobody in the set; E_BFT_SIGNATURE; E_BFT_CERTIFICATE with an invalid
 * signature, or short of its power; E_BFT_EXTENSION missing, out of place or not well formed.
 */
export type EngineRefusalCode =
  | 'E_BFT_INPUT'
  | 'E_BFT_MESSAGE'
  | 'E_BFT_HEIGHT'
  | 'E_BFT_ROUND'
  | 'E_BFT_VALIDATOR'
  | 'E_BFT_SIGNATURE'
  | 'E_BFT_CERTIFICATE'
  | 'E_BFT_EXTENSION'

/** A refused input; branch on `code`. */
export class EngineRefusal extends Error {
  override name = 'EngineRefusal'
  readonly code: EngineRefusalCode

  constructor(code: EngineRefusalCode, message: string) {
    super(message)
    this.code = code
  }
}
