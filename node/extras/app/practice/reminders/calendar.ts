import { titleOf } from './reminder-store.ts'
import type { Reminder } from './routes.ts'
import { DAY_MS, DAYS, inZone, nextDue } from './schedule.ts'

/** Calendar programs know zones by name. For those that do not, the file lists the changes of this many years. */
const ZONE_YEARS = 10
const MAX_LINE_BYTES = 75

/** Writes reminders as recurring events with an alarm (RFC 5545). */
export function calendarOf(reminders: readonly Reminder[], nowMs: number): string {
  const zones = [...new Set(reminders.map(({ zone }) => zone))]
  const lines = component('VCALENDAR', [
    'VERSION:2.0',
    'PRODID:-//Kairos//Practice reminders//EN',
    ...zones.flatMap((zone) => zoneOf(zone, nowMs)),
    ...reminders.flatMap((reminder) => eventOf(reminder, nowMs)),
  ])
  return lines.map((line) => `${folded(line)}\r\n`).join('')
}

function eventOf(reminder: Reminder, nowMs: number): string[] {
  const { id, glyph, days, zone } = reminder
  const weekdays = days.map((day) => day.slice(0, 2).toUpperCase()).join(',')
  const title = titleOf(glyph).replace(/[\\;,]/g, '\\$&')
  return component('VEVENT', [
    `UID:kairos-practice-${id}`,
    `DTSTAMP:${stamp(nowMs)}Z`,
    `DTSTART;TZID=${zone}:${stamp(nextDue(reminder, nowMs).wallMs)}`,
    'DURATION:PT10M',
    days.length === DAYS.length ? 'RRULE:FREQ=DAILY' : `RRULE:FREQ=WEEKLY;BYDAY=${weekdays}`,
    `SUMMARY:${title}`,
    'CLASS:PRIVATE',
    'TRANSP:TRANSPARENT',
    ...component('VALARM', ['ACTION:DISPLAY', `DESCRIPTION:${title}`, 'TRIGGER:PT0S']),
  ])
}

function zoneOf(zone: string, nowMs: number): string[] {
  const startMs = (Math.floor(nowMs / DAY_MS) - 2) * DAY_MS
  const offsetMs = (unixMs: number): number => inZone(zone, unixMs).offsetNanoseconds / 1e6
  const changes: number[] = []
  for (let at = startMs; at < startMs + ZONE_YEARS * 366 * DAY_MS;) {
    changes.push(at)
    at = inZone(zone, at).getTimeZoneTransition('next')?.epochMilliseconds ?? Infinity
  }
  const observances = changes.flatMap((unixMs, index) => {
    const [before, after] = [offsetMs(unixMs - 1), offsetMs(unixMs)]
    const isSummer = after > (index === 0 ? offsetMs(changes[1] ?? unixMs) : before)
    return component(isSummer ? 'DAYLIGHT' : 'STANDARD', [
      `DTSTART:${stamp(unixMs + before)}`,
      `TZOFFSETFROM:${offsetText(before)}`,
      `TZOFFSETTO:${offsetText(after)}`,
    ])
  })
  return component('VTIMEZONE', [`TZID:${zone}`, ...observances])
}

const component = (name: string, lines: string[]): string[] => [`BEGIN:${name}`, ...lines, `END:${name}`]
const stamp = (ms: number): string => new Date(ms).toISOString().slice(0, 19).replace(/[-:]/g, '')
const offsetText = (ms: number): string => `${ms < 0 ? '-' : '+'}${stamp(Math.abs(ms)).slice(9, 13)}`

/** A long line continues after a line end and a space, but never within a character. */
function folded(line: string): string {
  const parts = ['']
  for (const character of line) {
    if (Buffer.byteLength(parts.at(-1) + character) > MAX_LINE_BYTES) parts.push(' ')
    parts[parts.length - 1] += character
  }
  return parts.join('\r\n')
}
