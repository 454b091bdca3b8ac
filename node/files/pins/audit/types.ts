import type { Libp2p, PeerId } from '@libp2p/interface'
import type { Verdict as PeerVerdict } from '../../../../protocols/shared/verdict.ts'
import type { LocalPins } from '../../content/index.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import type { PinCell } from '../ports.ts'
import type { RandomBytes, ReadBlock } from './sample.ts'

/** `unreachable`: not connected, or no valid answer in time. */
export type AuditResult = 'proven' | 'failed' | 'unreachable'

export interface AuditInit {
  libp2p: Libp2p
  cell: Pick<PinCell, 'tree' | 'subscribe'>
  /** Peer id as text. */
  self: string
  local: Pick<LocalPins, 'get' | 'list' | 'blocksOf' | 'stat'>
  /** Reads from this node's store. It checks the hash and never fetches. */
  readBlock: ReadBlock
  /** The sublevel that only the audit uses. */
  store: Sublevel
  isOfCell(peer: PeerId): boolean
  log: Log
  /** The period in which each copy is challenged about once. The default is 12 h. */
  periodMs?: number
  /** How long a holder has to answer a challenge of this size. The default is the protocol's deadline. */
  deadlineOf?: (size: { blocks: number; bytes: number }) => number
  onResult?: (result: AuditResult) => void
  /** A request of a peer was refused: E_AUDIT_*, E_FRAME_*. */
  onRefused?: (peer: PeerId, code: string) => void
  judge?: (peer: PeerId, verdict: PeerVerdict) => void
  /**
   * Whether a node's status says that it has pinned the content. Without this function, a node that claims nothing when
   * it is challenged is not blamed.
   */
  claims?: (cid: string, peerId: string, signal: AbortSignal) => Promise<boolean>
  /** Unix milliseconds. */
  now?: () => number
  random?: RandomBytes
}
