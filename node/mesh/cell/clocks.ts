import { timeOfCommand } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { proposedIn } from '../../../wasm/raft/proposals.ts'

/** A clock that is further ahead than this is considered wrong, and must not advance the cell's time. */
export const MAX_AHEAD_MS = 60_000

/**
 * Checks the timestamps of forwarded commands. The state's time never goes back, so one command from a clock that is
 * years ahead would expire every ticket and every timed pin for good.
 *
 * @param message - a Raft message
 * @param now - the leader's time, in Unix milliseconds
 * @returns how far ahead the latest command is, in ms; 0 if all are within the limit
 */
export function aheadBy(message: Uint8Array, now: number): number {
  const ahead = Math.max(0, ...proposedIn(message).map((command) => timeOfCommand(command) - now))
  return ahead > MAX_AHEAD_MS ? ahead : 0
}

/** Members report their time every 30 seconds, so this spans three reports. */
const REMEMBERED_MS = 100_000

/** How far the clocks of the other members are ahead of this node's own. */
export class MemberClocks {
  readonly #heard = new Map<number, { aheadMs: number; at: number }>()
  readonly #refusedAt = new Map<number, number>()

  /** Records how far ahead a member's reported time is. */
  heard(raftId: number, aheadMs: number, now: number): void {
    this.#heard.set(raftId, { aheadMs, at: now })
  }

  /**
   * Records a refused command.
   *
   * @returns whether it is this member's first refusal in a while
   */
  refused(raftId: number, aheadMs: number, now: number): boolean {
    const isNew = !isRecent(this.#refusedAt.get(raftId), now)
    this.#refusedAt.set(raftId, now)
    this.heard(raftId, aheadMs, now)
    return isNew
  }

  /** @returns how far this clock is ahead of a majority of the voters (negative if behind); 0 if within the limit */
  ownAheadMs(voters: readonly number[], now: number): number {
    const offs = voters
      .map((raftId) => this.#heard.get(raftId))
      .filter((heard) => isRecent(heard?.at, now))
      .map((heard) => -heard!.aheadMs)
    const areMost = ({ length }: number[]): boolean => 2 * length > voters.length
    const [ahead, behind] = [offs.filter((ms) => ms > MAX_AHEAD_MS), offs.filter((ms) => ms < -MAX_AHEAD_MS)]
    return areMost(ahead) ? Math.min(...ahead) : areMost(behind) ? Math.max(...behind) : 0
  }
}

function isRecent(at: number | undefined, now: number): boolean {
  return at !== undefined && now - at < REMEMBERED_MS
}

/**
 * Keeps a node whose clock is ahead from proposing a change.
 *
 * @throws {CodedError} E_CELL_CLOCK
 */
export function refuseAhead(ownAheadMs: number): void {
  if (ownAheadMs <= MAX_AHEAD_MS) return
  const minutes = Math.round(ownAheadMs / 60_000)
  throw new CodedError(
    'E_CELL_CLOCK',
    `the clock of this node is ${minutes} min ahead of its cell; nothing was changed`,
    {
      hint: 'synchronise the clock with NTP (chronyc tracking, timedatectl)',
    },
  )
}
