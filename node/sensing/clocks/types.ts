import type { ClockState } from '../../../consensus/chain/clocks.ts'
import type { Role } from '../../../protocols/admission/index.ts'

/** One machine's clock, as this node sees it now. */
export interface ClockRow {
  peerId: string
  name: string
  cell: string
  role: Role
  isSelf: boolean
  /** Whether the node has weight in T_global. */
  counts: boolean
  tSync: number | null
  state: ClockState | 'none'
  reason: 'clock' | 'tie' | 'no-mesh-time' | 'unheard' | 'absent' | 'alone' | 'role' | 'away' | null
  offsetMs: number | null
}

/** What the feature provides to others. */
export interface Clocks {
  /** Without `peerIds`, this node comes first, even if its role reports no clock. */
  rows(peerIds?: readonly string[]): ClockRow[]
  own(): Pick<ClockRow, 'tSync' | 'state'>
  /** How long ago a node has last told its T_sync; undefined if this node knows it only from others. */
  ageMs(peerId: string): number | undefined
}
