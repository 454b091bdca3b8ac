import type { Ed25519PrivateKey } from '@libp2p/interface'
import type { Certificate, Genesis } from '../../../protocols/admission/index.ts'
import type { WallClock } from '../../base/host/wall-clock.ts'
import type { CellRecord } from './cell-record.ts'
import type { MeshRevocations } from './roster/revocations.ts'
import type { LedgerStore } from './ticket-ledger.ts'

export interface MembershipInit {
  privateKey: Ed25519PrivateKey
  genesis: Genesis
  /** This node's own chain; empty for a founder. */
  chain: Certificate[]
  store: LedgerStore
  /** The name in this node's hello. Other nodes use the name in the genesis or in its certificate. */
  name: string
  /** A running node gives its clock. Others may give only `now`, in Unix milliseconds. */
  clock?: WallClock
  now?: () => number
  /** Told when the ticket ledger could not be written: the node must stop. */
  fatal?: (error: unknown) => void
  /** On a full node, the cell decides who joins as soon as it runs. Without a cell this node decides alone. */
  cell?: Promise<CellRecord>
  /** The members that other cells have revoked. Without this the node knows only its own cell's revocations. */
  revocations?: MeshRevocations
  /** `useNetwork` will be called, so that this node can ask other cells whom they have granted the right `issue`. */
  asksPeers?: boolean
  /** `noteRecord` will be called with the stored chain. Nobody is admitted before that, because the checks need it. */
  loadsChain?: boolean
}
