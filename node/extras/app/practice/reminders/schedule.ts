export const DAY_MS = 86_400_000
export const DAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const

export interface Schedule {
  /** The time of day, as HH:MM. */
  at: string
  days: readonly (typeof DAYS)[number][]
  /** A name from the IANA time zone database. */
  zone: string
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

export function inZone(zone: string, unixMs: number): Temporal.ZonedDateTime {
  return Temporal.Instant.fromEpochMilliseconds(Math.floor(unixMs)).toZonedDateTimeISO(zone)
}

/**
 * Returns the first time after an instant at which a reminder is due. As in calendars (RFC 5545 §3.3.5), a time that occurs
 * twice means the first, and a skipped one moves on by the gap.
 *
 * @returns the instant, and the wall-clock time that was asked for, counted as if it were UTC
 */
export function nextDue({ at, days, zone }: Schedule, afterMs: number): { dueMs: number; wallMs: number } {
  // A change of the clocks can push yesterday's reminder past midnight.
  const yesterday = inZone(zone, afterMs).toPlainDate().subtract({ days: 1 })
  for (let wall = yesterday.toPlainDateTime(at); ; wall = wall.add({ days: 1 })) {
    const dueMs = wall.toZonedDateTime(zone).epochMilliseconds
    if (dueMs > afterMs && days.includes(DAYS[wall.dayOfWeek - 1]!))
      return { dueMs, wallMs: wall.toZonedDateTime('UTC').epochMilliseconds }
  }
}
