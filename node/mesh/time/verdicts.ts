import { command, suggest, type Advice } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { TOLERATED_AHEAD_MS, type GuardedClock } from './guarded-clock.ts'
import { spanText } from './span-text.ts'

const TRUST_REMEDY = suggest`If the clock is right, run ${command('time trust', [], { if: 'right-time' })}. Otherwise set the clock; the node has recorded nothing with it.`
export const RESET_TIME = command('time reset', [], { if: 'right-time' })
export const RESET_REMEDY = suggest`Set the clock of this machine. If it is right already, a clock was once ahead: run ${RESET_TIME}.`

/** Describes an unconfirmed clock and its remedy. @returns undefined while the time is trusted */
export function unconfirmedClockOf(clock: GuardedClock): { message: string; hint: Advice } | undefined {
  if (!clock.isUnconfirmed) return undefined
  const { jumpMs, behindMs } = clock
  const [shown, counted] = [clock.system(), clock.now()].map((ms) => new Date(ms).toISOString())
  const change = jumpMs > 0 ? `jumped ${spanText(jumpMs)} ahead` : `gone back ${spanText(behindMs)}`
  return {
    message: `the clock is unconfirmed: the clock has ${change}, from ${counted} to ${shown}`,
    hint: jumpMs > 0 ? TRUST_REMEDY : RESET_REMEDY,
  }
}

export function aheadText(what: string, aheadMs: number): string {
  return `${what} has recorded a time that is ${spanText(aheadMs)} ahead of this machine’s clock`
}

/**
 * A ticket or a token that is made under a wrong time would be expired at once, or valid for far too long. A stamp would lie.
 *
 * @param cellTime - the latest time that the cell has recorded
 * @throws {CodedError} E_CLOCK_UNTRUSTED, E_CLOCK_AHEAD
 */
export function requireTrustedTime(clock: GuardedClock, cellTime = 0): void {
  const aheadMs = cellTime - clock.earliest()
  if (clock.jumpMs === 0 && aheadMs > TOLERATED_AHEAD_MS)
    throw new CodedError('E_CLOCK_AHEAD', aheadText('the cell', aheadMs), { hint: RESET_REMEDY })
  const problem = unconfirmedClockOf(clock)
  if (problem !== undefined) throw new CodedError('E_CLOCK_UNTRUSTED', problem.message, { hint: problem.hint })
}
