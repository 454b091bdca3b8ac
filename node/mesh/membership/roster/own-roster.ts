import type { Origin, RosterEntry } from '../../../../consensus/cell-state/index.ts'
import type { Certificate } from '../../../../protocols/admission/index.ts'

/** The roster of this node's cell, as admission reads it on a full node. It needs no quorum. */
export interface OwnRoster {
  /** False on a node that has not copied its cell's state yet. */
  readonly hasState: boolean
  readonly isLeader: boolean
  /** The peer id of the leader that this node follows. */
  readonly leader: string | undefined
  readonly origin: Origin
  /** Has the cell store its roster, unless it does so already. */
  start(): Promise<void>
  /** Proposes what the roster lacks, such as the rights of a node that has become a voter. It never rejects. */
  tend(): Promise<void>
  isRevoked(peerId: string): boolean
  /** A member that has left counts as active while it still votes, and while the cell does not store its roster. */
  entry(peerId: string): RosterEntry | undefined
  /** The peer ids of the cell's full nodes, including those that have left or were revoked. */
  fullNodes(): string[]
  /** Whether the certificate dates from the time whose changes the cell lost in its last restore or recovery. */
  mayHaveLost(certificate: Certificate): boolean
  /** Has the cell commit the certificate of a node that it does not know. */
  adopt(certificate: Certificate): void
  /** Does the same at once. @throws {CodedError} E_NO_QUORUM */
  commit(certificate: Certificate): Promise<void>
  /** Whether the cell was restored or recovered, and its owner has yet to confirm this node of it. */
  isUnconfirmed(peerId: string, certificate: Certificate | undefined): boolean
  /** The same for a node of another cell. */
  isOutsiderUnconfirmed(peerId: string, cell: string): boolean
}
