import type { Libp2p, PeerId } from '@libp2p/interface'
import type { CommandTable } from '../../consensus/cell-state/index.ts'
import type { Verdict } from '../../protocols/shared/verdict.ts'
import type { CellRecord } from '../membership/cell-record.ts'
import type { Membership } from '../membership/membership.ts'
import type { Sublevel } from '../storage/sublevel.ts'
import type { NodeLog } from '../telemetry/log.ts'

export interface CellServiceInit {
  libp2p: Libp2p
  membership: Pick<Membership, 'meshId' | 'self' | 'genesis' | 'member' | 'members'>
  /** `<data>/cell` */
  directory: string
  /** Remembers that this node once founded its cell: a log that is new then was lost. */
  store: Pick<Sublevel, 'get' | 'put'>
  /** All that the cell can agree on, with the commands of features. */
  commands: CommandTable
  /** Of the status of a connected peer. */
  headsOf: (peerId: string) => Readonly<Record<string, string>> | undefined
  /** The time that commands carry, Unix milliseconds; the machine's clock unless told. */
  now?: () => number
  log: NodeLog
  judge: (peer: PeerId, verdict: Verdict) => unknown
  /** The state is agreed on from here on: admission asks it. */
  onRecord: (record: CellRecord) => void
  /** A key whose membership was taken back: hang up. */
  onRevoked: (peerId: string) => void
  /** The cell was recovered without this node, which has written that down: the node stops. */
  onSuperseded: (error: unknown) => void
  /** The disk failed or the state diverged: the node stops. */
  onFatal: (error: unknown) => void
  /** The machine's time, Unix milliseconds. */
  system?: () => number
}
