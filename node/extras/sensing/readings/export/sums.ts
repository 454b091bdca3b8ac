// Adds the sums of expired readings to an export in steps.
import { liesWithin, overlaps, type Span, type Summary } from '../format/columns.ts'
import { partsBySeries } from '../format/series-entry.ts'
import { PLAIN } from '../format/table.ts'
import { entriesIn, isSegment, keyOf } from '../format/tree.ts'
import { indexOf, type Reader, type Selection } from '../past/select.ts'
import type { SiteView } from '../types.ts'
import { stepRows, stepsOf, type Item, type Part, type Rows, type StepOf } from './rows.ts'

export interface Stepping extends Pick<Selection, 'span' | 'isWanted'> {
  readonly stepOf: StepOf
  /** One time decides for the whole export what has expired. */
  readonly nowMs: number
}

/** Returns the months of a span in which readings have expired, and the last time that no step can be given for. */
export async function expiredIn(reader: Reader, site: SiteView, how: Stepping) {
  const found = new Set<string>()
  for await (const entry of entriesIn(
    site.root.entries,
    how.span,
    indexOf(reader, site),
    (one) => one.expiresMs <= how.nowMs && one.key.length > 4,
  ))
    if (entry.expiresMs <= how.nowMs) found.add(keyOf(entry.firstUs, 'month'))
  const months = [...found].sort().map((key): Span => {
    const [year, month] = key.split('-').map(Number) as [number, number]
    const [fromUs, toUs] = [month - 1, month].map((one) => 1000 * Date.UTC(year, one)) as [number, number]
    return { fromUs: Math.max(fromUs, how.span.fromUs), toUs: Math.min(toUs, how.span.toUs) }
  })
  let lastUnfitUs: number | undefined
  for (const month of months)
    for (const parts of (await partsIn(reader, site, month, how)).values())
      for (const { lastUs, isUnfit } of parts) if (isUnfit) lastUnfitUs = Math.max(lastUnfitUs ?? 0, lastUs)
  return { months, lastUnfitUs }
}

/** Yields the readings of a site, and before those of a month the sums of what has expired in it. */
export async function* withSums(
  reader: Reader,
  site: SiteView,
  months: readonly Span[],
  how: Stepping,
): AsyncGenerator<Item> {
  const read = (span: Span) => reader.store.read(site, span, reader.signal, how)
  let { fromUs } = how.span
  for (const month of months) {
    yield* read({ fromUs, toUs: month.fromUs })
    for (const [series, parts] of await partsIn(reader, site, month, how))
      yield { parts, ...(series !== PLAIN && { series }) }
    fromUs = month.fromUs
  }
  yield* read({ fromUs, toUs: how.span.toUs })
}

/** Yields the mean, least, greatest and count of each hour. The index has them for series, so their segments are not read. */
export async function* readHours(
  reader: Reader,
  site: SiteView,
  given: Omit<Stepping, 'stepOf'>,
): AsyncGenerator<Rows> {
  const how = { ...given, stepOf: stepsOf(3600), ...(site.root.v > 1 && { nowMs: Infinity }) }
  const { months } = await expiredIn(reader, site, how)
  yield* stepRows('', withSums(reader, site, months, how), how.stepOf)
}

/** Returns the expired sums of each series in a month, in the order of their times. */
async function partsIn(reader: Reader, site: SiteView, month: Span, how: Stepping): Promise<Map<string, Part[]>> {
  const bySeries = new Map<string, (Summary & { isExpired: boolean; isRepeat: boolean })[]>()
  for await (const entry of entriesIn(site.root.entries, month, indexOf(reader, site))) {
    const isExpired = entry.expiresMs <= how.nowMs
    if (!isSegment(entry) || !(isExpired || entry.isRepeat)) continue
    for (const [series, parts] of partsBySeries(entry, how.isWanted)) {
      const all = bySeries.get(series) ?? bySeries.set(series, []).get(series)!
      for (const part of parts) if (overlaps(part, month)) all.push({ ...part, isExpired, isRepeat: entry.isRepeat })
    }
  }
  const result = new Map<string, Part[]>()
  for (const [series, all] of bySeries) {
    const repeats = all.filter(({ isRepeat }) => isRepeat)
    // Of equal sums, only that of the readings that came last counts.
    const isReplaced = (part: Summary): boolean => (repeats.findLast((one) => isSame(one, part)) ?? part) !== part
    const counted = repeats.filter((one) => !isReplaced(one))
    const expired = all.filter((part) => part.isExpired && !isReplaced(part))
    const parts = expired.map((part): Part => {
      const mayCountTwice = counted.some(
        (one) => one !== part && one.firstUs <= part.lastUs && one.lastUs >= part.firstUs,
      )
      const isInOneStep = liesWithin(part, how.span) && liesWithin(part, how.stepOf(part.firstUs))
      return { ...part, isUnfit: mayCountTwice || !isInOneStep }
    })
    result.set(
      series,
      parts.sort((a, b) => a.firstUs - b.firstUs),
    )
  }
  return result
}

function isSame(a: Summary, b: Summary): boolean {
  return (['firstUs', 'lastUs', 'count', 'min', 'max', 'sum'] as const).every((key) => a[key] === b[key])
}
