import { Zone } from '../../../base/host/time-zone.ts'

export const DAY_MS = 86_400_000
export const DAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const

export interface Schedule {
  /** The time of day, as HH:MM. */
  at: string
  days: readonly (typeof DAYS)[number][]
  /** A name from the IANA time zone database. */
  zone: string
}

const zones = new Map<string, Zone>()

function zoneOf(name: string): Zone {
  if (!zones.has(name)) zones.set(name, new Zone(name))
  return zones.get(name)!
}

/** Returns the usual spelling of a time zone, or undefined if it is unknown. A fixed offset is no zone. */
export function zoneCalled(name: string): string | undefined {
  if (!/^[a-z][\w+/-]*$/i.test(name)) return undefined
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone: name }).resolvedOptions().timeZone
  } catch {
    return undefined
  }
}

/** Returns how far the clocks of a zone are ahead of UTC at an instant. */
export function offsetMs(zone: string, unixMs: number): number {
  return 1000 * zoneOf(zone).offsetAt(Math.floor(unixMs / 1000))
}

/**
 * Returns the first time after an instant at which a reminder is due.
 *
 * @returns the instant, and the wall-clock time that was asked for, counted as if it were UTC
 */
export function nextDue({ at, days, zone }: Schedule, afterMs: number): { dueMs: number; wallMs: number } {
  const timeMs = Date.parse(`1970-01-01T${at}Z`)
  const today = Math.floor((afterMs + offsetMs(zone, afterMs)) / DAY_MS)
  // A change of the clocks can push yesterday's reminder past midnight.
  for (let day = today - 1; ; day++) {
    const wallMs = day * DAY_MS + timeMs
    if (!days.includes(DAYS.at(new Date(wallMs).getUTCDay() - 1)!)) continue
    const dueMs = instantOf(zone, wallMs)
    if (dueMs > afterMs) return { dueMs, wallMs }
  }
}

/** As in calendars (RFC 5545 §3.3.5), a time that occurs twice means the first, and a skipped one moves on by the gap. */
function instantOf(zone: string, wallMs: number): number {
  return 1000 * zoneOf(zone).timesOf(wallMs / 1000)[0]!
}
