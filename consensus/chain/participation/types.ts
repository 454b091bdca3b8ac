import type { Checkpoint } from '../../light/text.ts'
import type { Decided } from '../application.ts'
import type { RecoveryMemory } from '../recovery/types.ts'
import type { MeshState } from '../types.ts'

/** Whether a node votes, or why it does not. ../README.md explains each value. */
export const DUTIES = [
  'starting',
  'beginning',
  'observing',
  'asking',
  'abstaining',
  'standby',
  'voting',
  'paused',
  'undecided',
  'pledged',
  'signed',
  'duplicate',
  'stopped',
] as const
export type Duty = (typeof DUTIES)[number]

/** How a node gets the epochs that others have decided. */
export const ROUTES = ['idle', 'surveying', 'waiting', 'replaying', 'skipping', 'following'] as const
export type Route = (typeof ROUTES)[number]

/** What the machine reads and does not own. A step gets these as values, so it can be replayed. */
export interface Facts {
  readonly self: { readonly key: Uint8Array; readonly cell: string }
  /** The state after the last final epoch here. */
  readonly chain: MeshState
  /** The latest height at which this node may have voted. Only a full node has a log of votes. */
  readonly logHeight: number | undefined
  /** Whether the log has no record, because it was made anew or moved ahead. */
  readonly isLogBlank?: boolean | undefined
  readonly memory: RecoveryMemory
  /** Whether the only operator has lost its validators. The recovery is `undecided` if a person must ask for it. */
  readonly ownRecovery: 'due' | 'undecided' | undefined
  /** The number of epochs that this node wants to have; 0 means all. */
  readonly keep: number
  /** Whether the node is in low power, and fetches epochs at intervals. */
  readonly polls: boolean
  /** The checkpoints in `mesh.checkpoint` and in this node's ticket. */
  readonly configured: Checkpoint | undefined
  readonly ticket: Checkpoint | undefined
  /** The id of the node that issued this node's certificate. */
  readonly inviter: string | undefined
  /** Whether the last epoch here is beyond the trusting period. */
  readonly isExpired: boolean
  /** Whether this node has remembered or configured addresses. */
  readonly knowsPeers: boolean
  readonly genesisAgeMs: number
  /** How long the chain has given no sign of life here, and the longest silence of a healthy chain. */
  readonly pace: { readonly silenceMs: number; readonly signEveryMs: number }
  /** Monotonic time. */
  readonly nowMs: number
}

/** What a node knows of other cells, apart from its last epoch. */
export interface Contacts {
  /** The cells whose lines this node's operator has accepted, with the height of the checkpoint in each line. */
  readonly lines: readonly { readonly cell: string; readonly height: number }[]
  /** The cells that the recoveries of this chain have removed. */
  readonly removed: readonly string[]
  /** The cells of which a full node is connected. */
  readonly present: readonly string[]
}

/** The epochs that a peer claims to have. */
export interface Claim {
  readonly height: number
  readonly lowest: number
}

/** A claim, and what this node knows of the peer that has made it. */
export interface Head extends Claim {
  readonly id: string
  /** Whether the peer is a full node of this node's cell. */
  readonly isFellow: boolean
  /** Whether the peer follows a recovery at which the epochs here end. */
  readonly isAcross: boolean
}

/** A peer whose offer of a later epoch was of no use. */
export interface Refusal {
  readonly id: string
  readonly reason: string
}

/** When this node first and last saw a peer ahead of one height. */
export interface Lag {
  readonly height: number
  readonly sinceMs: number
  readonly seenMs: number
}

/** A full node asks its peers before it votes, because its directory may be an older copy. */
export interface Inquiry {
  /** This node's height when the timer was last set. It is absent until a peer has answered. */
  readonly height?: number
  /** Whether an epoch has shown a vote that the log lacks. The node may then have voted after any later epoch too. */
  readonly hasLostVotes: boolean
}

/** The state of the machine. None of it is stored: a restart derives it from the facts and from the peers. */
export interface Participation {
  readonly duty: Duty
  readonly route: Route
  readonly startedMs: number
  readonly inquiry: Inquiry | undefined
  /** True from the moment at which the `Recoverer` prepares a pledge until it has withdrawn or fulfilled it. */
  readonly isPledged: boolean
  /** How often an epoch with an unknown signature of this node's key has stopped its engine. */
  readonly strangeVotes: number
  /** The height that other validators claim to be deciding, or 0. */
  readonly hint: number
  /** The highest height that peers claimed when they last answered. */
  readonly best: number
  /** The checkpoint of the last `kairos chain follow`. */
  readonly given: Checkpoint | undefined
  readonly isFirstCatchUp: boolean
  /** Whether all peers of the present replay vouch for their epochs. */
  readonly isReplayVouched: boolean
  /** Whether no peer has answered the last survey. */
  readonly isAlone: boolean
  /** Whether this node could neither replay nor skip when peers last answered, although it had to. */
  readonly isStuck: boolean
  /** Since when no peer has offered epochs that this node may replay. */
  readonly blockedMs: number | undefined
  /** The offers that were refused lately, and the reason for the last one. */
  readonly refused: readonly { readonly id: string; readonly atMs: number }[]
  readonly refusal: string | undefined
  readonly lags: { readonly replay?: Lag; readonly recovery?: Lag }
  /** For full nodes of this cell: the height of the last shared recovery, and the height here that their epochs did not continue. */
  readonly fellows: Readonly<Record<string, { readonly recoveredAt: number; readonly divergedAt?: number }>>
}

/** These events touch neither the engine nor the disk, so the driver takes them at once. */
export type Hint =
  /** Other validators claim to be deciding this height. */
  | { readonly type: 'behind'; readonly height: number }
  /** A peer's status names this height. */
  | { readonly type: 'status'; readonly height: number }
  | { readonly type: 'connected' }
  /** This is the height of the last recovery that a full node of this cell shares with this node, or 0. */
  | { readonly type: 'fellow'; readonly id: string; readonly recoveredAt: number }
  /** The epochs of such a node did not continue this height. */
  | { readonly type: 'diverged'; readonly id: string; readonly height: number }
  | { readonly type: 'checkpoint'; readonly checkpoint: Checkpoint }
  /** The `Recoverer` has asked the peers for their epochs, or for those up to a height. */
  | { readonly type: 'claims'; readonly claims: readonly Claim[]; readonly upTo: number | undefined }

/** `fetched` is the height of the last verified epoch, which may still be held back for its vote extensions. */
export interface Survey {
  readonly heads: readonly Head[]
  readonly fetched: number
}

export type Event =
  | Hint
  /** `changed` says that a fact may have changed. */
  | { readonly type: 'started' | 'changed' | 'timeout' | 'stopping' }
  /** The `Recoverer` is about to pledge, or has no pledge any more. */
  | { readonly type: 'pledging' | 'released' }
  /** The node is `ready` for its next order, or has stored what it has `fetched`. */
  | { readonly type: 'ready' | 'fetched'; readonly fetched: number }
  | ({ readonly type: 'surveyed' } & Survey)
  | ({ readonly type: 'refused'; readonly refusals: readonly Refusal[] } & Survey)
  /** These verified epochs continue the chain here. */
  | { readonly type: 'epochs'; readonly epochs: readonly Decided[] }
  /** This verified epoch is held back for its vote extensions. */
  | { readonly type: 'held'; readonly epoch: Decided }
  /** A later epoch is trusted. `signed` is the last height that this node's key is known to have signed, or 0. */
  | { readonly type: 'skip'; readonly after: MeshState; readonly signed: number }
  /** A recovery epoch of this height is accepted, and then it is stored. */
  | { readonly type: 'recovery' | 'recovered'; readonly height: number }

export type Notice = 'lost-votes' | 'log-ahead' | 'duplicate'

/** The driver completes each effect before it begins the next. */
export type Effect =
  | { readonly type: 'start-engine' | 'stop-engine' | 'mark-unconfirmed' | 'wake' }
  /** Stores the epoch of the event `skip` or `recovery`. */
  | { readonly type: 'jump'; readonly height: number }
  | { readonly type: 'move-log' | 'renew-request'; readonly height: number }
  | { readonly type: 'commit'; readonly epochs: readonly Decided[] }
  /** Replaces the only timer. An infinite time cancels it. */
  | { readonly type: 'timer'; readonly ms: number }
  | { readonly type: 'ask-for-recoveries'; readonly ids: readonly string[] }
  | { readonly type: 'notify'; readonly notice: Notice }

/** What the node does next to get epochs. */
export type Order =
  | { readonly type: 'idle' | 'survey' | 'retry' }
  | {
      readonly type: 'replay' | 'poll' | 'follow' | 'skip'
      readonly from: readonly Head[]
      readonly isBlocked?: boolean
    }

export interface Outcome {
  readonly state: Participation
  readonly effects?: readonly Effect[]
  /** The answer to `ready`, `surveyed` and `refused`. */
  readonly order?: Order
}
