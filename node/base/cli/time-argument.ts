import { InvalidArgumentError } from 'commander'
import { parseDuration } from '../config/units.ts'

/** commander's argument parser for a time of the past: `now`, `2026-03-01`, `2026-03-01T12:00Z`, or how long ago: `90m`, `7d`. */
export function timeArgument(text: string): number {
  const ago = text === 'now' ? 0 : parseDuration(text)
  if (ago !== undefined) return Math.max(0, Math.round(Date.now() - ago * 1000))
  const time = /^\d{4}-\d{2}-\d{2}/.test(text) ? Date.parse(text) : Number.NaN
  if (time >= 0) return time
  throw new InvalidArgumentError('Give a time such as 2026-03-01T12:00Z, or how long ago it was: 90m, 7d.')
}
