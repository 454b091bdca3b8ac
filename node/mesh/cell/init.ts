import type { Libp2p, PeerId } from '@libp2p/interface'
import type { CommandTable } from '../../../consensus/cell-state/index.ts'
import type { MeshState } from '../../../consensus/chain/types.ts'
import type { Verdict } from '../../../protocols/shared/verdict.ts'
import type { CellRecord, Membership } from '../membership/index.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { NodeLog } from '../../base/telemetry/log.ts'
import type { Scheduled } from '../../base/host/task.ts'
import type { DepartureGuard } from './types.ts'

/** What a member's removal needs of the chain. */
interface ChainPort {
  readonly state: Pick<MeshState, 'operators' | 'validators' | 'nextValidators'>
  /** Resolves with whether the chain can do without the member. It rejects only for this node, or if `isRequired`. */
  release(peerId: string, signal: AbortSignal, isRequired?: boolean): Promise<boolean>
}

export interface CellServiceInit extends Scheduled {
  libp2p: Libp2p
  membership: Pick<
    Membership,
    'meshId' | 'self' | 'genesis' | 'member' | 'members' | 'certificate' | 'verifier' | 'isRevoked' | 'isUnchecked'
  >
  /** The node's directory. */
  root: string
  /** `<data>/cell` */
  directory: string
  /** Records that this node founded its cell. An empty log then means that the log was lost. */
  store: Pick<Sublevel, 'get' | 'put'>
  /** All commands of the cell, including those of features. */
  commands: CommandTable
  /** Returns the `heads` from the status of a connected peer. */
  headsOf: (peerId: string) => Readonly<Record<string, string>> | undefined
  /** Exchanges statuses with all peers now. */
  refreshStatus: () => void
  /** The timestamp for commands, in Unix milliseconds. It defaults to the machine's clock. */
  now?: () => number
  log: NodeLog
  judge: (peer: PeerId, verdict: Verdict) => unknown
  /** Called once the cell runs, so that admission can consult the agreed state. */
  onRecord: (record: CellRecord) => void
  /** Returns the chain, which starts after the cell. */
  chain: () => ChainPort | undefined
  /** Returns the guard of departures, which is loaded on demand. */
  guard: () => Promise<DepartureGuard>
  /** Called when this node has recorded that the cell was recovered without it. The node must stop. */
  onSuperseded: (error: unknown) => void
  /** Called when the disk fails or the state diverges. The node must stop. */
  onFatal: (error: unknown) => void
  /** The machine's time, Unix milliseconds. */
  system?: () => number
  /** How far the machine's clock has jumped ahead unconfirmed. The commands do not carry that jump. */
  jumpMs?: () => number
}
