import type { CommitCertificate, Validator, VoteKind } from '../../wasm/bft/types.ts'

/** A complex number whose parts are Q1.30 integers: value = n / 2³⁰ (docs/internals/coherence.md P11). */
export type ComplexQ30 = readonly [re: number, im: number]

/** An operator and its nodes, as the chain has them. Keys are raw ed25519 keys, each list in bytewise order. */
export interface Operator {
  readonly name: string
  readonly cell: string
  /** A whole number, which may be 0 from version 9 on. The sum of all is below 2³³. */
  readonly weight: number
  /** The operator's full nodes. */
  readonly members: readonly Uint8Array[]
  /** The members that vote on epochs. They share the operator's weight equally. */
  readonly validators: readonly Uint8Array[]
  /** what the cell last attested; undefined before it first did */
  readonly attested: Attested | undefined
  /** The members that the cell attests as signal sites. It is absent while there are none; see `sitesOf`. */
  readonly sites?: readonly Uint8Array[]
  /** From version 9 on: the cell has declared a signal site, which may be a light node. */
  readonly hasSites?: true
  /** The generation of the cell whose attestations count. It is absent for generation 0. */
  readonly generation?: number
}

export interface Attested {
  /** The last epoch whose T_cell was attested. */
  readonly epoch: number
  /** raft index of the state */
  readonly index: number
  /** root CID of the cell's state, bytes */
  readonly root: Uint8Array
  /** T_cell as the cell committed it; null when none of its members reported */
  readonly t: ComplexQ30 | null
}

/** What governance may change, agreed by everybody: `genesis` gives the first. */
export interface Policy {
  /** least time between two epochs, ms */
  readonly epochMs: number
  /** The least time between two epochs while nothing changes, in ms. */
  readonly idleEpochMs: number
  /** how long a former set's word is trusted, ms */
  readonly trustingMs: number
  /** I_c in Q1.30 */
  readonly collapseThreshold: number
  /** The limit on validators per operator, 1…16. */
  readonly maxValidators: number
  /** what becomes of the author of a double vote */
  readonly doubleVote: 'remove' | 'note'
  /** With `sites`, an operator's signal sites share its weight. Without this key, those of its nodes that report do. */
  readonly arithmetic?: 'sites'
  /** The ω whose reports count, in rad/s. If it is absent or null, the ω with the most weight counts. */
  readonly rhythm?: number | null
  /** With this key, epochs carry one summary of each cell instead of reports. It needs the arithmetic `sites`. */
  readonly summaries?: true
  /** What the sites compare their signals with; the oscillator if it is absent. It needs the arithmetic `sites`. */
  readonly reference?: Reference | 'auto'
  /** A frequency that is farther from the rhythm wakes the chain and raises an alert. The default is 1000. */
  readonly frequencyBandPpm?: number
  /** With this key, epochs under the reference `mesh` sign events and splits, and an island is a site that slips. */
  readonly events?: true
  /** With this key, epochs sign the T_global of the machines' clocks. It needs summaries. */
  readonly clocks?: true
  /** With this key, the rules of version 9 hold, which release 0.8.0 cannot follow. It needs the key `clocks`. */
  readonly version?: 9
}

/** What a site compares its signal with: a fixed oscillator, or the other sites. */
export type Reference = 'oscillator' | 'mesh'

/** The reference of the reports that are counted now, and the one that the sites are to use from now on. */
export interface References {
  readonly used: Reference
  readonly next: Reference
}

/** What a report says about its site's signal. */
export interface SiteValue {
  /** It is real and not negative under the reference `mesh`. */
  readonly t: ComplexQ30
  /** Only a site that can use either reference names one. The other sites use the oscillator. */
  readonly reference?: Reference
  /** Under the reference `mesh`: the site has too few slots for a verdict. */
  readonly isWarming?: true
  /** Under the reference `mesh`: how far the site is from the rhythm, over the slots that end at `toMs`. */
  readonly frequency?: { readonly offsetPpb: number; readonly toMs: number; readonly spanMs: number }
  /** With the policy key `events`, at a site without a lock. */
  readonly slip?: Slip
  /** With the policy key `events`: the event that the site is measuring, or has just measured. */
  readonly event?: SiteEvent
}

/** A site gains or loses phase against over a third of the weight. It is `steady` if only a minority slips against it. */
export type Slip = 'faster' | 'slower' | 'steady'

/** The times of an event, in Unix milliseconds. */
export interface EventTimes {
  /** When the frequency left the policy's band, or the voltage was lost. */
  readonly startMs: number
  /** It is absent while the event lasts. */
  readonly endMs?: number
  /** When the voltage fell below a tenth. */
  readonly voltageLostMs?: number
  /** When the frequency left the band in which it is tracked. It then went beyond the extremes, by an unknown amount. */
  readonly untrackedMs?: number
}

/** An event at one site since its start. The frequencies are offsets from the rhythm, and the rate is per second. */
export interface SiteEvent extends EventTimes {
  readonly lowestPpb?: number
  readonly highestPpb?: number
  readonly ratePpb?: number
}

/** An event that most of the weight has measured, with its extremes since its start. */
export interface AgreedEvent extends EventTimes {
  readonly nominalHz: number
  readonly lowestHz?: number
  readonly highestHz?: number
  readonly greatestRateHzPerS?: number
}

/** Sites that run at one frequency while the mesh is split. All groups together name at most twelve sites. */
export interface SplitGroup {
  readonly hz: number
  readonly sites: number
  readonly named: readonly { readonly key: Uint8Array; readonly cell: string }[]
}

/** The frequency of the locked sites, as the mean between two instants in Unix milliseconds. */
export interface AgreedFrequency {
  readonly hz: number
  /** The frequency of the rhythm. */
  readonly nominalHz: number
  readonly fromMs: number
  readonly toMs: number
}

/** The sites that stand outside a lock of the mesh. An island has a rhythm of its own, at another frequency. */
export interface Dissent {
  readonly sites: number
  readonly islands: number
  /** At most twelve of them, the islands first. With summaries, only the cell vouches that the key is one of its sites. */
  readonly named: readonly { readonly key: Uint8Array; readonly cell: string; readonly isIsland: boolean }[]
}

/** How well the clocks of the members keep step. The values of single clocks are bytes (clocks.ts). */
export interface AgreedClocks {
  /** T_global in Q1.30. */
  readonly t: number
  /** Whether two thirds of the weight are in step. */
  readonly locked: boolean
  /** The share of the weight that is in step, in Q1.30. */
  readonly share: number
  readonly voters: readonly [inStep: number, all: number]
  /** An operator is in step if two thirds of its members are. */
  readonly operators: readonly [inStep: number, all: number]
  /** At most twelve of the members that are not in step, the heaviest first. */
  readonly named: readonly (readonly [key: Uint8Array, value: number])[]
}

/** One change of the set or the policy. */
export type Change =
  /** Adds an operator with the keys of its first members, or changes the weight or name of an existing one. */
  | {
      readonly type: 'operator-set'
      readonly name: string
      readonly cell: string
      readonly weight: number
      readonly members: readonly Uint8Array[]
    }
  | { readonly type: 'operator-remove'; readonly cell: string }
  /** The cell was recovered or restored: these members of its new generation replace the old ones. */
  | {
      readonly type: 'cell-generation'
      readonly cell: string
      readonly generation: number
      readonly members: readonly Uint8Array[]
    }
  /** The cell has removed members without whose signatures it cannot attest: these members replace the recorded ones. */
  | { readonly type: 'cell-members'; readonly cell: string; readonly members: readonly Uint8Array[] }
  | { readonly type: 'policy-set'; readonly policy: Partial<Policy> }
  /** Adopts a document under a name, or repeals the resolution of that name if the document is null. */
  | { readonly type: 'resolution'; readonly name: string; readonly document: string | null }

/** A document that the operators have adopted. The chain gives it no meaning. */
export interface Resolution {
  readonly name: string
  /** The CID of the document. */
  readonly document: string
  /** The first epoch in which it holds. */
  readonly height: number
}

/** A change that is being voted on. Its id is the sha-256 of the proposing command, 32 bytes. */
export interface Motion {
  readonly id: Uint8Array
  readonly change: Change
  /** key of the validator that moved it */
  readonly by: Uint8Array
  readonly opened: number
  /** height after which it lapses */
  readonly expires: number
  /** height from which it holds once it is carried; 0 for as soon as possible */
  readonly effectiveAt: number
  /** keys of those for and against, in bytewise order */
  readonly yes: readonly Uint8Array[]
  readonly no: readonly Uint8Array[]
  /** height in which it was carried; it holds from `max(effectiveAt, carried + 2)` */
  readonly carried: number | undefined
  /** The motion lapses once an epoch has this time, in Unix milliseconds. */
  readonly deadline?: number
  readonly withdrawn?: true
}

export interface Revocation {
  /** raw key */
  readonly subject: Uint8Array
  readonly cell: string
  /** The height of the epoch that carried it. */
  readonly height: number
}

/** Everything that follows from the epochs up to `height`; small and bounded, one dag-cbor block, its CID in the next header. */
export interface MeshState {
  /** CID of the genesis, 36 bytes */
  readonly mesh: Uint8Array
  readonly height: number
  /** Unix ms of the last epoch */
  readonly time: number
  /** CID of the last header; of the genesis at height 0 */
  readonly head: Uint8Array
  /** in the order of their cells' names */
  readonly operators: readonly Operator[]
  /** who decided `height`, and so signed the certificate in block `height + 1`; empty at height 0 and after a recovery */
  readonly lastValidators: readonly Validator[]
  /** who decides `height + 1`, and `height + 2` */
  readonly validators: readonly Validator[]
  readonly nextValidators: readonly Validator[]
  /**
   * The nodes whose reports of epoch `height` count. The numbers in that epoch's vote extensions are indexes into this
   * list.
   */
  readonly reporters: readonly Reporter[]
  /** Present if the reports of epoch `height` come as summaries. The reporters are then the members who sign them. */
  readonly summarised?: true
  /** `used` holds for the reports of epoch `height`, and `next` for those of the next. Without it, both are `oscillator`. */
  readonly reference?: References
  readonly policy: Policy
  readonly motions: readonly Motion[]
  readonly revoked: readonly Revocation[]
  /** keys that voted twice and are out for good */
  readonly out: readonly Uint8Array[]
  /** The last recovery. It is absent in a chain that has had none. */
  readonly recovery?: RecoveryRecord
  /** The resolutions that hold, by name. It is absent until the first one is moved. */
  readonly resolutions?: readonly Resolution[]
  /** The version of the chain that a node must know, from the first motion of version 4 or later on. */
  readonly version?: number
}

/** Where a recovery broke the chain (adr/0002-recovery-of-a-halted-chain.md). The heights between the two are empty. */
export interface Break {
  /** The height of the recovery epoch. */
  readonly height: number
  /** The height of the last final epoch before it. */
  readonly after: number
}

export interface RecoveryRecord extends Break {
  /** The cells whose operators were removed, in order. */
  readonly removed: readonly string[]
  /** CIDs of the blocks that signers had precommitted after the last final epoch. They may be final at a lost node. */
  readonly abandoned: readonly Uint8Array[]
}

export interface Reporter {
  readonly key: Uint8Array
  readonly cell: string
}

/** Links are CIDs of dag-cbor blocks that travel with the header. */
export interface EpochHeader {
  readonly v: 1
  readonly mesh: Uint8Array
  readonly height: number
  /** in which it was built */
  readonly round: number
  /** Unix ms: weighted median of the clocks in `precommits`, and later than the epoch before */
  readonly time: number
  readonly proposer: Uint8Array
  /** CID of the header before, of the genesis at height 1; bytes and no link, so that a pin of one epoch is of one epoch */
  readonly previous: Uint8Array
  /** CIDs of the validator sets of this height and the next */
  readonly validators: Uint8Array
  readonly nextValidators: Uint8Array
  /** CID of the mesh state before this epoch */
  readonly state: Uint8Array
  /** CIDs of the lists */
  readonly precommits: Uint8Array
  readonly reports: Uint8Array
  readonly attestations: Uint8Array
  readonly governance: Uint8Array
  readonly evidence: Uint8Array
  /** Computed from the reports in this block, which belong to epoch `height − 1`. */
  readonly t: ComplexQ30
  readonly median: ComplexQ30
  readonly decision: EpochDecision
  /** It is absent until the policy has the key `reference`. The reference is then the oscillator. */
  readonly reference?: References
  /** Only an epoch that is locked under the reference `mesh` has these two. */
  readonly frequency?: AgreedFrequency
  readonly dissent?: Dissent
  /** These two need the policy key `events`. Only an epoch without a lock has a split, whose fastest group comes first. */
  readonly event?: AgreedEvent
  readonly split?: readonly SplitGroup[]
  /** It needs the policy key `clocks`, and is computed from the vote extensions in `precommits`. */
  readonly clocks?: AgreedClocks
  /** From version 9 on. It follows from the state before the epoch. */
  readonly headline?: Headline
  /** The last recovery, which may be this epoch. It is absent in a chain that has had none. */
  readonly recovery?: Break
}

/** Which of an epoch's two values is the mesh's T_global. */
export interface Headline {
  readonly source: 'clocks' | 'sensors'
  /** Whether any operator with weight has declared a signal site. */
  readonly hasSites: boolean
}

/** Whether the mesh is phase-locked, and the weights that this follows from. */
export interface EpochDecision {
  readonly collapsed: boolean
  /** in parts of `totalWeight` */
  readonly agreeingWeight: number
  readonly reportingWeight: number
  readonly totalWeight: number
}

/** A whole epoch: what a proposal's parts carry. */
export interface EpochBlock {
  readonly header: EpochHeader
  /** extended commit of the epoch before; null at height 1, in a recovery epoch and in the epoch after it */
  readonly precommits: CommitCertificate | null
  /** signed envelopes of `/kairos/phase/1`, by author and bytes in bytewise order, or summaries by cell */
  readonly reports: readonly Uint8Array[]
  readonly attestations: readonly Uint8Array[]
  /** signed governance commands */
  readonly governance: readonly Uint8Array[]
  readonly evidence: readonly Uint8Array[]
}

/** What a validator says about the set and the policy; carried signed. */
export type GovernanceCommand = Move | Ballot | Withdrawal

export interface Move {
  readonly kind: 'move'
  readonly mesh: Uint8Array
  /** key of a current validator, which is for it */
  readonly by: Uint8Array
  /**
   * The height of the state that it was signed on. It is accepted only within MOVE_WINDOW epochs, and so never twice.
   */
  readonly at: number
  readonly change: Change
  readonly expires: number
  /** 0 for as soon as possible */
  readonly effectiveAt: number
  /** In Unix milliseconds. It needs version 9, and lifts the limit on `expires`. */
  readonly deadline?: number
}

/** Ends an open motion. It needs version 9, and the key of a validator of the mover's operator. */
export interface Withdrawal {
  readonly kind: 'withdraw'
  readonly mesh: Uint8Array
  readonly by: Uint8Array
  readonly motion: Uint8Array
}

/** A key's single vote on a motion. It cannot be withdrawn. */
export interface Ballot {
  readonly kind: 'vote'
  readonly mesh: Uint8Array
  readonly by: Uint8Array
  readonly motion: Uint8Array
  readonly yes: boolean
}

/** Two signed messages of one validator that contradict each other, without what is not needed to show it. */
export type Evidence = VoteEvidence | ProposalEvidence

interface EvidenceHead {
  readonly validator: Uint8Array
  readonly height: number
  readonly round: number
}

export interface VoteEvidence extends EvidenceHead {
  readonly kind: VoteKind
  readonly first: SignedValue
  readonly second: SignedValue
}

export interface ProposalEvidence extends EvidenceHead {
  readonly kind: 'proposal'
  readonly first: SignedValue & { readonly polRound: number }
  readonly second: SignedValue & { readonly polRound: number }
}

export interface SignedValue {
  /** undefined for no value */
  readonly value: Uint8Array | undefined
  readonly signature: Uint8Array
}

/** An epoch that is final: what nodes keep, serve and export. */
export interface FinalEpoch {
  readonly block: EpochBlock
  readonly certificate: CommitCertificate
}

/** What one validator's precommit of `height` says beside its vote. */
export interface Extension {
  /** its clock, Unix ms */
  readonly time: number
  /** reports of epoch `height` that it holds: number of the reporter, sha-256 of the envelope; ascending, at most two of one reporter */
  readonly reports: readonly (readonly [reporter: number, digest: Uint8Array])[]
  /** With the policy key `clocks`: the value of each reporter's clock, as far as the validator hears it. */
  readonly clocks?: Uint8Array
}

/** What a majority of the cell's members, as the chain has them, says about the cell. */
export interface Attestation {
  readonly mesh: Uint8Array
  readonly cell: string
  readonly epoch: number
  readonly index: number
  readonly root: Uint8Array
  readonly t: ComplexQ30 | null
  readonly members: readonly Uint8Array[]
  readonly validators: readonly Uint8Array[]
  /** keys revoked since the attestation before, at most 64 at once */
  readonly revoked: readonly Uint8Array[]
  /** The members that are signal sites. It is absent if there are none, and before the arithmetic `sites`. */
  readonly sites?: readonly Uint8Array[]
  /** From version 9 on: the cell's list has a signal site, which may be a light node. */
  readonly hasSites?: true
  /** The generation of the cell. It is absent for generation 0. */
  readonly generation?: number
}
