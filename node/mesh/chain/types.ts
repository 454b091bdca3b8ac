import type { z } from 'zod'
import type { Participant } from '../../../consensus/chain/participation/participant.ts'
import type { Scheduled } from '../../base/host/task.ts'
import type { Gaps } from './gaps.ts'
import type { Ed25519PrivateKey, Libp2p, PeerId } from '@libp2p/interface'
import type { SignedSummary } from '../../../consensus/chain/summaries/summary.ts'
import type { Change, EpochHeader, FinalEpoch, MeshState } from '../../../consensus/chain/types.ts'
import type { Verdict } from '../../../protocols/shared/verdict.ts'
import type { Service } from '../../base/host/service.ts'
import type { Checkpoint } from '../../../consensus/light/text.ts'
import type { ChainTrust } from './catch-up/trust.ts'
import type { DirectSummaries } from './reports/direct-summaries.ts'
import type { ChainPace } from './pace.ts'
import type { RecoveryOperations } from './recovery/operations.ts'
import type { MotionOptions } from './routes.ts'
import type {
  changeDocument,
  ChainSummary,
  EpochDocument,
  EpochRow,
  motionDocument,
  ValidatorsDocument,
} from './schemas.ts'
import type { StateView } from '../cell/index.ts'
import type { Config } from '../../base/config/schema.ts'
import type { InviteDocument, InviteRequest, Membership } from '../membership/index.ts'
import type { RoleServices } from '../../base/host/roles.ts'
import type { NodeLog } from '../../base/telemetry/log.ts'

/** The chain on this node, as the rest of the node sees it. */
export interface ChainService extends Service, MeshOperations {
  /** Whether this node has every final epoch that it has heard of. */
  readonly isCurrent: boolean
  /** Whether this node has lost the chain's other members, and how long they have given no sign of life. */
  readonly contact: { readonly isCutOff: boolean; readonly silenceMs: number }
  /** Asks the validators whether the chain has halted, so that `summary` and `contact` are up to date. It never rejects. */
  inquire: () => Promise<void>
  /** What this validator tells a node that inquires. */
  describeHalt(): HaltReport
  noteHalt(report: HaltReport): void
  /** Resolves when this node has the epoch of that height, or when the signal aborts. */
  reach(height: number, signal: AbortSignal): Promise<void>
  /** Offers a cell's summary with valid signatures for the coming epochs. */
  onSummary(envelope: Uint8Array, summary: SignedSummary): void
  readonly directSummaries: Pick<DirectSummaries, 'send' | 'listen'>
  /** Returns a final epoch with all its lists. @throws {CodedError} E_EPOCH_UNKNOWN, E_EPOCH_THIN */
  wholeEpoch(height: number): Promise<FinalEpoch>
  /** Returns the header of an epoch in the chain's store; undefined if it was pruned or skipped. */
  findHeader(height: number): Promise<EpochHeader | undefined>
  /** The height at which the store was opened. Later epochs may become final before a feature listens. */
  readonly startHeight: number
  /** Returns the CID of a final epoch; undefined if it is not kept. */
  cidAt(height: number): Promise<Uint8Array | undefined>
  /** Returns a motion of the state by its whole id, also one that has ended. @throws {CodedError} E_MOTION_UNKNOWN */
  motion(id: string): MotionRow
  readonly gaps: Gaps
  /** The number of newest epochs that are kept; 0 keeps all. */
  readonly keep: number
  /** The state after the last final epoch, or the genesis state before the first. */
  readonly state: MeshState
  /** The last final epoch, which may be thin; undefined before the first. */
  readonly last: FinalEpoch | undefined
  /** @param hear - returns the values of the reporters' clocks, and is called for each vote of this validator */
  vouchForClocks(hear: () => Uint8Array | undefined): void
  /** CID of the head, for status heads */
  readonly head: Uint8Array
  /** Calls the listener in order for each epoch that becomes final, by consensus or by sync. */
  onFinal(listener: (final: FinalEpoch, state: MeshState) => void): () => void
  /** The state machine that decides this node's part in the chain. */
  readonly participation: Pick<Participant, 'state' | 'facts'>
  readonly trust: Pick<ChainTrust, 'checkpoint' | 'confidence' | 'isUnconfirmed'>
  readonly recovery: Pick<
    RecoveryOperations,
    'status' | 'recover' | 'cancel' | 'follow' | 'rewind' | 'listPledged' | 'accepts' | 'request'
  >
  /** Whatever waits for an epoch must ask for it here, because a quiet chain makes few by itself. */
  readonly pace: Pick<ChainPace, 'wake' | 'wakeWhile' | 'connect' | 'isNews' | 'receive'>
  /** Hooks for the metrics. */
  readonly observe: MeshObserver
}

export interface HaltReport {
  isHalted: boolean
  /** The height of the validator's last final epoch. */
  height: number
  /** The keys of the validators that it is not connected to. */
  absent: Uint8Array[]
  silenceMs: number
}

export interface MeshObserver {
  /** Called for each epoch that this validator decides, with the time in ms since its height began. */
  onDecided?: (ms: number) => void
  /** Called for each message from a peer that is refused. */
  onRefused?: (code: string) => void
}

/** The operations on the chain. Keys are peer ids, CIDs are text, and T is a pair of numbers. */
export interface MeshOperations {
  summary(): ChainSummary
  /** Lists at most `limit` (1 to 1000) epochs, newest first, or in ascending order starting at `from`. */
  epochs(options: { from?: number; limit: number }): AsyncIterable<EpochRow>
  /** @throws {CodedError} E_EPOCH_UNKNOWN if the epoch is not final yet or has been pruned */
  epoch(height: number | 'latest'): Promise<EpochDocument>
  /**
   * Exports an epoch with the genesis, skip path and certificate that a third party needs, in at most 16 MiB.
   *
   * @param from - the height of the verifier's checkpoint; without it, the proof starts at the genesis
   */
  exportEpoch(height: number | 'latest', from?: number): Promise<Uint8Array>
  validators(): Promise<ValidatorsDocument>
  motions(): Promise<MotionRow[]>
  /** Moves a change, and votes for it. Resolves when it is in an epoch. @throws {CodedError} E_NOT_VALIDATOR, E_MOTION_REFUSED, E_NO_QUORUM, E_OUTCOME_UNKNOWN */
  move(change: Change, options: MotionOptions): Promise<MotionRow>
  vote(motion: string, yes: boolean): Promise<MotionRow>
  withdraw(motion: string): Promise<MotionRow>
}

/** The same operations in plain JSON for the API. Nodes may be given by name, and motions by a prefix of their id. */
export interface RecordOperations extends Omit<MeshOperations, 'motions' | 'move' | 'vote' | 'withdraw'> {
  /**
   * @param report - the node whose report the file must prove
   * @throws {CodedError} also E_REPORT_ABSENT, E_REPORT_NOT_KEPT
   */
  exportEpoch(height: number | 'latest', from?: number, report?: string): Promise<Uint8Array>
  motions(): Promise<MotionDocument[]>
  /** @throws {CodedError} also E_PEER_ID_INVALID; E_INVALID_INPUT for an ambiguous name */
  move(change: ChangeDocument, options: MotionOptions): Promise<MotionDocument>
  /** @throws {CodedError} also E_MOTION_UNKNOWN; E_INVALID_INPUT for an ambiguous prefix */
  vote(motion: string, yes: boolean): Promise<MotionDocument>
  withdraw(motion: string): Promise<MotionDocument>
  /** Has the cell record the invitation of an operator. @param issue - makes the ticket */
  inviteOperator(
    terms: { cell: string; weight: number | undefined },
    issue: (grant: Pick<InviteRequest, 'cell' | 'rights'>) => Promise<InviteDocument>,
  ): Promise<InviteDocument>
}

export type MotionRow = Omit<MotionDocument, 'change'> & { change: Change }

/** Members are peer ids. */
export type ChangeDocument = z.output<typeof changeDocument>
export type MotionDocument = z.output<typeof motionDocument>

export interface ChainServiceInit extends Scheduled {
  libp2p: Libp2p
  privateKey: Ed25519PrivateKey
  membership: Membership
  role: RoleServices['meshConsensus']
  config: Config['mesh']
  /** The checkpoint in the ticket with which this node joined. */
  ticketCheckpoint?: Checkpoint | undefined
  /** The time that this validator proposes for epochs, Unix milliseconds. */
  now: () => number
  /** The time by which trust ends. It is later than `now` while the clock is unconfirmed. */
  latest: () => number
  /** Makes a node that is no validator fetch new epochs this often, instead of having each one pushed. */
  pollMs?: number | undefined
  /** Whether this node has addresses of others, remembered or configured. */
  knowsPeers: boolean
  /** `mesh` beside the node's database */
  directory: string
  /** Only a full node has a cell. */
  cell: StateView | undefined
  judge: (peer: PeerId, verdict: Verdict) => void
  log: NodeLog
  /** Disk, engine or state failed: the node stops. */
  onFatal: (error: unknown) => void
  /** The machine's time, Unix milliseconds. */
  system?: () => number
}

declare module '../../base/host/node-context.ts' {
  interface EarlyContext {
    chain: ChainService
  }
  interface Operations {
    mesh: RecordOperations
  }
}
