import type { z } from 'zod'
import type { Ed25519PrivateKey, Libp2p, PeerId } from '@libp2p/interface'
import type { Change, FinalEpoch, MeshState } from '../../consensus/chain/types.ts'
import type { PhaseReport } from '../../protocols/phase/index.ts'
import type { Verdict } from '../../protocols/shared/verdict.ts'
import type { Service } from '../host/service.ts'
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
import type { StateView } from '../cell/state-view.ts'
import type { Config } from '../config/schema.ts'
import type { Membership } from '../membership/membership.ts'
import type { RoleServices } from '../host/roles.ts'
import type { NodeLog } from '../telemetry/log.ts'

/** The chain on this node, as the rest of the node sees it. */
export interface MeshService extends Service, MeshOperations {
  /** Whether this node has every final epoch that it has heard of. */
  readonly isCurrent: boolean
  /** Offers a valid signed phase report for the coming epochs. */
  onReport(envelope: Uint8Array, report: PhaseReport): void
  /** after the last final epoch here; of the genesis before the first */
  readonly state: MeshState
  /** CID of the head, for status heads */
  readonly head: Uint8Array
  /** Told of each epoch that becomes final here, in order; by consensus or by sync. */
  onFinal(listener: (final: FinalEpoch, state: MeshState) => void): () => void
  readonly recovery: Pick<RecoveryOperations, 'status' | 'recover' | 'cancel' | 'follow' | 'rewind'>
  /** Whoever counts what happens here sets these. */
  readonly observe: MeshObserver
}

export interface MeshObserver {
  /** Of each epoch that this validator decides itself: from the start of its height here, ms. */
  onDecided?: (ms: number) => void
  /** Of each message of a peer that is refused. */
  onRefused?: (code: string) => void
}

/** What the chain can be asked. Keys are peer ids, CIDs are text, T is a pair of numbers. */
export interface MeshOperations {
  summary(): ChainSummary
  /** Newest first unless `from` is given: then from there upward; at most `limit` (1…1000). */
  epochs(options: { from?: number; limit: number }): AsyncIterable<EpochRow>
  /** @throws {CodedError} E_EPOCH_UNKNOWN: not final yet, or no longer kept here, with the range there is */
  epoch(height: number | 'latest'): Promise<EpochDocument>
  /**
   * An epoch with all that a stranger needs to verify it: genesis, skip path, certificate. ≤ 16 MiB.
   *
   * @param from - of an epoch that the stranger has a checkpoint of; the way begins there, else at the genesis
   */
  exportEpoch(height: number | 'latest', from?: number): Promise<Uint8Array>
  validators(): Promise<ValidatorsDocument>
  motions(): Promise<MotionRow[]>
  /** Moves a change, and votes for it. Resolves when it is in an epoch. @throws {CodedError} E_NOT_VALIDATOR, E_MOTION_REFUSED, E_NO_QUORUM */
  move(change: Change, options: MotionOptions): Promise<MotionRow>
  vote(motion: string, yes: boolean): Promise<MotionRow>
}

/** The same for the node's faces, in JSON alone: a node is named by its name where one is known, a motion by how its id begins. */
export interface RecordOperations extends Omit<MeshOperations, 'motions' | 'move' | 'vote'> {
  motions(): Promise<MotionDocument[]>
  /** @throws {CodedError} also E_PEER_ID_INVALID; E_INVALID_INPUT for a name that more than one has */
  move(change: ChangeDocument, options: MotionOptions): Promise<MotionDocument>
  /** @throws {CodedError} also E_MOTION_UNKNOWN; E_INVALID_INPUT where more than one begins so */
  vote(motion: string, yes: boolean): Promise<MotionDocument>
}

export interface MotionRow {
  id: string
  change: Change
  /** the change in words */
  text: string
  by: string
  opened: number
  expires: number
  state: 'open' | 'carried'
  /** height from which it holds, when it is carried */
  holdsFrom: number | null
  /** parts of the power, 0…1 */
  yes: number
  no: number
}

/** Members are peer ids. */
export type ChangeDocument = z.output<typeof changeDocument>
export type MotionDocument = z.output<typeof motionDocument>

export interface MeshServiceInit {
  libp2p: Libp2p
  privateKey: Ed25519PrivateKey
  membership: Membership
  role: RoleServices['meshConsensus']
  config: Config['mesh']
  /** The time that this validator proposes for epochs, Unix milliseconds. */
  now: () => number
  /** Whether this node has addresses of others, remembered or configured. */
  knowsPeers: boolean
  /** `mesh` beside the node's database */
  directory: string
  /** Of a full node. */
  cell: StateView | undefined
  judge: (peer: PeerId, verdict: Verdict) => void
  log: NodeLog
  /** Disk, engine or state failed: the node stops. */
  onFatal: (error: unknown) => void
  /** The machine's time, Unix milliseconds. */
  system?: () => number
}
