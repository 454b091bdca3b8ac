import { CodedError } from '../../../protocols/shared/errors.ts'
import type { WallClock } from '../../base/host/wall-clock.ts'
import { spanText } from './span-text.ts'

/** The clocks of a cell's members may differ by a minute, so a recorded time may be that far ahead. */
export const TOLERATED_AHEAD_MS = 120_000

export const TRUST_REMEDY =
  'If the clock is right, run `kairos time trust`. Otherwise set the clock; the node has recorded nothing with it.'
export const RESET_REMEDY =
  'Check the clock of this machine. If it is right, another clock was once ahead: run `kairos time reset`.'

export function jumpText({ jumpMs, system, now }: WallClock): string {
  const [shown, used] = [system(), now()].map((ms) => new Date(ms).toISOString())
  return `the clock has jumped ${spanText(jumpMs)} ahead to ${shown}; until that is confirmed the node goes on from ${used}`
}

export function aheadText(what: string, aheadMs: number): string {
  return `${what} has recorded a time that is ${spanText(aheadMs)} ahead of this machine’s clock`
}

/**
 * A ticket that is made under a wrong time would be expired at once, or valid for far too long.
 *
 * @param cellTime - the latest time that the cell has recorded
 * @throws {CodedError} E_CLOCK_UNTRUSTED, E_CLOCK_AHEAD
 */
export function requireTrustedTime(clock: WallClock, cellTime: number): void {
  if (clock.jumpMs > 0) throw new CodedError('E_CLOCK_UNTRUSTED', jumpText(clock), { hint: TRUST_REMEDY })
  const aheadMs = cellTime - clock.now()
  if (aheadMs > TOLERATED_AHEAD_MS)
    throw new CodedError('E_CLOCK_AHEAD', aheadText('the cell', aheadMs), { hint: RESET_REMEDY })
}
