import type { Checkpoint } from '../../light/text.ts'
import type { Break } from '../types.ts'

/** What an operator has asked of its cell with `kairos chain recover`. */
export interface RecoveryRequest {
  /** The cells that are gone for good, in order. */
  readonly without: readonly string[]
  /** Keys of nodes that are accepted to speak for their cell, although the chain has other members for it. */
  readonly accept: readonly Uint8Array[]
  /** The height of the last final epoch when it was made. The request lapses when the chain goes on. */
  readonly at: number
  /** Unix ms. The newest request of a cell replaces the others. */
  readonly issued: number
  readonly isWithdrawn: boolean
  /** The time of the chain, Unix ms, if that lay in the future and the recovery is to bring it back. */
  readonly futureTime?: number | undefined
}

/** What a cell is to be in the recovered chain. Keys are in bytewise order. */
export interface CellEntry {
  readonly generation: number
  readonly members: readonly Uint8Array[]
  readonly validators: readonly Uint8Array[]
}

/** What a node fixes when it stops voting. */
export interface Stopped {
  readonly without: readonly string[]
  /** The lowest height of a recovery epoch that this node signs. It falls only if a wrong clock had raised it. */
  readonly floor: number
  /** Unix ms */
  readonly time: number
  /** CIDs of the blocks that it has precommitted after its last final epoch. */
  readonly precommitted: readonly Uint8Array[]
}

/** What a node that has stopped voting tells the other nodes of a recovery. */
export interface Pledge extends Stopped {
  /** Its last final epoch. */
  readonly height: number
  readonly head: Uint8Array
  readonly entry: CellEntry
  /** Its operator has asked to bring the time of the chain back. */
  readonly rewinds?: true | undefined
  /** Its precommit of a recovery epoch. */
  readonly signed: { readonly height: number; readonly value: Uint8Array; readonly signature: Uint8Array } | null
}

/** A recovery that a node follows. */
export interface FollowedRecovery extends Break {
  /** The CID of the recovery epoch. */
  readonly value: Uint8Array
}

/** All that two nodes tell each other about recoveries. */
export interface RecoveryStatus {
  readonly request: RecoveryRequest | null
  readonly pledge: Pledge | null
  /** Oldest first. */
  readonly followed: readonly FollowedRecovery[]
}

/** What a node keeps on disk about a recovery that is under way. */
export interface RecoveryMemory {
  readonly request: RecoveryRequest | null
  readonly stopped: Stopped | null
  /** The encoded state of the statement that this node has signed. */
  readonly signed: Uint8Array | null
  /** The recoveries that this node has accepted. They outlive its epochs, and `epoch verify` reads them. */
  readonly trusted: readonly Checkpoint[]
}

export const NO_RECOVERY: RecoveryMemory = { request: null, stopped: null, signed: null, trusted: [] }

/** Why a recovery is not complete yet. */
export type Obstacle =
  /** No majority of this cell has pledged the same request. */
  | { readonly kind: 'operator'; readonly cell: string }
  /** This node has not pledged, is at another epoch, or has not signed. */
  | { readonly kind: 'absent' | 'elsewhere' | 'unsigned'; readonly cell: string; readonly key: Uint8Array }
  /** This node speaks for a cell that the chain knows by other members, and has not been accepted. */
  | { readonly kind: 'unaccepted'; readonly cell: string; readonly key: Uint8Array }
  /** The cell names members or validators that the chain cannot have. */
  | { readonly kind: 'invalid'; readonly cell: string }
  /** This signer asks for a greater height than the elapsed time explains. */
  | {
      readonly kind: 'floor'
      readonly cell: string
      readonly key: Uint8Array
      readonly floor: number
      readonly limit: number
    }
  /** Other nodes may have later epochs. */
  | { readonly kind: 'catching-up' }
