/** Date, time and zone as RFC 3339, SQL databases, `date`, Python and Go print them. Go adds the zone's name. */
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?(?: \S+)?)$/i

/** Respells a time as `2030-01-31T12:00:00+00:00`. Any other text, including a time without a zone, stays as it is. */
export function usualTime(text: string): string {
  const [, date, minutes, seconds = ':00', zoneHours, zoneMinutes = '00'] = TIME.exec(text.trim()) ?? []
  if (date === undefined) return text
  return `${date}T${minutes}${seconds.replace(',', '.')}${zoneHours === undefined ? 'Z' : `${zoneHours}:${zoneMinutes}`}`
}
