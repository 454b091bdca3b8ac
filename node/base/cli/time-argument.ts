import { InvalidArgumentError } from 'commander'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { usualTime } from '../../../protocols/shared/usual-time.ts'
import { parseDuration } from '../config/units.ts'
import { offsetOf, type Zone } from '../host/time-zone.ts'

const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?) ?([^\s\d:.,]\S*)?)?$/i

/**
 * Reads a time of the past: `now`, `2026-03-01`, `2026-03-01T12:00Z`, or how long ago: `90m`, `7d`. As in an import, a time
 * that names no zone is in `zone`, or else in UTC. The zone of this machine never counts.
 */
export function readTime(text: string, zone?: Zone): number {
  const ago = text === 'now' ? 0 : parseDuration(text)
  if (ago !== undefined) return Math.max(0, Math.round(Date.now() - ago * 1000))
  const [, date = '', clock = '00:00', named] = TIME.exec(usualTime(text)) ?? []
  // `Date.parse` would move 30 February into March.
  const isDate = new Date(date).getUTCDate() === Number(date.slice(-2))
  const wall = isDate ? Date.parse(`${date}T${clock.replace(',', '.')}Z`) / 1000 : NaN
  const [time = NaN, second] =
    zone && named === undefined && wall >= 0 ? zone.timesOf(wall) : [wall - (offsetOf(named ?? 'Z') ?? NaN)]
  if (second !== undefined)
    throw new InvalidArgumentError(`${text} occurs twice, because the clocks go back. Add an offset such as +01:00.`)
  if (time >= 0) return Math.round(1000 * time)
  throw new InvalidArgumentError('Give a time such as 2026-03-01T12:00Z, or how long ago it was: 90m, 7d.')
}

/** Reads such a time for a program. @throws {CodedError} E_INVALID_INPUT */
export function timeOf(text: string): number {
  try {
    return readTime(text)
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', `${text} is not a time`, { hint: messageOf(cause), cause })
  }
}

/** commander's parser for such a time. */
export const timeArgument = (text: string): number => readTime(text)

/** The same for a command that deletes, which must not hit another hour than was meant. */
export function zonedTimeArgument(text: string): number {
  const [, , clock, named] = TIME.exec(usualTime(text)) ?? []
  if (clock === undefined || named !== undefined) return readTime(text)
  throw new InvalidArgumentError('The time names no zone. Add Z for UTC, or an offset such as +01:00.')
}
