import type { LocalPins, GetBlock, FetchProblem } from '../../content/index.ts'
import type { PinMode, PinProgress, PinReason, PinStatus } from '../schemas.ts'

/** A pin that this node is to hold. */
export interface Wanted {
  readonly cid: string
  readonly mode: PinMode
  /** 0–9, higher first */
  readonly priority: number
  /** multiaddresses of peers that have the content */
  readonly origins: readonly string[]
  /** The peer ids of likely holders: the node that asked for the pin, and its other holders. */
  readonly members?: readonly string[]
  /** nobody waits for it */
  readonly isBackground?: boolean
}

/** The status of a pin that is not yet in its wanted state. */
export interface Tracked {
  readonly status: Exclude<PinStatus, 'pinned' | 'unpinned' | 'remote' | 'cluster_error' | 'unexpectedly_unpinned'>
  readonly reason: PinReason | null
  /** The number of failed attempts. */
  readonly attempts: number
  /** Unix milliseconds */
  readonly since: number
  readonly progress: PinProgress | null
}

export interface TrackerLimits {
  /** The limit on pins that are being fetched and make progress. */
  active: number
  /** The limit on retried pins among these, so that new pins always find room. */
  again: number
  /** The limit on stalled pins that are still waited for, in addition to the active ones. */
  patient: number
  /** unpins at once */
  unpins: number
  /** A pin that gets no block for this long gives its slot to the next. */
  stallMs: number
  /** before the second attempt; doubled for each further one */
  firstRetryMs: number
  lastRetryMs: number
}

export const TRACKER_LIMITS: TrackerLimits = {
  active: 64,
  again: 16,
  patient: 64,
  unpins: 16,
  stallMs: 2_000,
  firstRetryMs: 5_000,
  lastRetryMs: 600_000,
}

export interface TrackerInit {
  pins: Pick<LocalPins, 'pin' | 'unpin'> & Partial<Pick<LocalPins, 'expect'>>
  /**
   * A way to get the blocks of one pin; it remembers who holds them.
   *
   * @param onProblem - called with the cause that holds up a block, whenever that changes
   * @param onBusy - called while a block is on its way over a slow or limited line, which is no stall
   */
  fetch: (pin: Wanted, onProblem: (problem: FetchProblem) => void, onBusy: () => void) => GetBlock
  /** A pin has entered another status, or ended. */
  onChange?: (cid: string) => void
  limits?: Partial<TrackerLimits>
  /** Unix milliseconds */
  now?: () => number
  /** 0 ≤ x < 1 */
  random?: () => number
}
