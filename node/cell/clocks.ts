import { timeOfCommand } from '../../consensus/cell-state/index.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { proposedIn } from '../../wasm/raft/proposals.ts'

/** A clock that is further ahead than this is wrong; those of the others must not follow it. */
export const MAX_AHEAD_MS = 60_000

/**
 * The state's time is that of its leader, made monotone: were a command taken from a member whose clock is years ahead,
 * no ticket would ever be good again and every timed pin be over.
 *
 * @param message - of the engine
 * @param now - the leader's time, Unix milliseconds
 * @returns by how many milliseconds a forwarded command is too far ahead of it; 0 when none is
 */
export function aheadBy(message: Uint8Array, now: number): number {
  const ahead = Math.max(0, ...proposedIn(message).map((command) => timeOfCommand(command) - now))
  return ahead > MAX_AHEAD_MS ? ahead : 0
}

/** Each member tells its time every 30 seconds. */
const REMEMBERED_MS = 100_000

/** How far the clocks of the other members are ahead of this node's own. */
export class MemberClocks {
  readonly #heard = new Map<number, { aheadMs: number; at: number }>()
  readonly #refusedAt = new Map<number, number>()

  /** @param aheadMs - of the time that a member tells */
  heard(raftId: number, aheadMs: number, now: number): void {
    this.#heard.set(raftId, { aheadMs, at: now })
  }

  /** @returns whether it is the first time in a while that a command of this member is refused */
  refused(raftId: number, aheadMs: number, now: number): boolean {
    const isNew = !isRecent(this.#refusedAt.get(raftId), now)
    this.#refusedAt.set(raftId, now)
    this.heard(raftId, aheadMs, now)
    return isNew
  }

  /** @returns by how much this node's own clock is ahead of more than half of the voters, or below 0 behind them; else 0 */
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

/** Before this node asks for a change. @throws {CodedError} E_CELL_CLOCK */
export function refuseAhead(ownAheadMs: number): void {
  if (ownAheadMs <= 0) return
  const minutes = Math.round(ownAheadMs / 60_000)
  throw new CodedError(
    'E_CELL_CLOCK',
    `the clock of this node is ${minutes} min ahead of its cell; nothing was changed`,
    {
      hint: 'synchronise the clock with NTP (chronyc tracking, timedatectl)',
    },
  )
}
