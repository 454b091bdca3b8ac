import type { Span } from '../format/columns.ts'
import { summaryOf, overlaps, type Summary } from '../format/columns.ts'
import { partsBySeries } from '../format/series-entry.ts'
import type { IsWanted } from '../format/table.ts'
import { entriesIn, isSegment } from '../format/tree.ts'
import type { ReadingsStore, SiteView } from '../types.ts'

type Seen = Pick<Summary, 'firstUs' | 'lastUs' | 'count'>

/** Yields what a site has of each wanted series in the hours of a span, from its backlog and its index. */
export async function* sightingsOf(
  { store, signal }: { store: ReadingsStore; signal: AbortSignal },
  { root, open }: SiteView,
  span: Span,
  isWanted: IsWanted,
): AsyncGenerator<[series: string, seen: Seen[]]> {
  for (const [series, columns] of open ?? []) if (isWanted(series)) yield [series, [summaryOf(columns)]]
  for await (const entry of entriesIn(root.entries, span, (cid) => store.entries(root.cell, cid, signal))) {
    if (!isSegment(entry)) continue
    for (const [series, all] of partsBySeries(entry, isWanted)) {
      const parts = all.filter((part) => overlaps(part, span))
      if (parts.length > 0) yield [series, entry.isRepeat ? parts.map((part) => ({ ...part, count: 0 })) : parts]
    }
  }
}

/** Returns the series in the order of their names. */
export async function seriesOf(...given: Parameters<typeof sightingsOf>): Promise<[series: string, seen: Seen][]> {
  const found = new Map<string, Seen>()
  for await (const [series, parts] of sightingsOf(...given)) {
    const total = parts.reduce(
      (a, b) => ({
        firstUs: Math.min(a.firstUs, b.firstUs),
        lastUs: Math.max(a.lastUs, b.lastUs),
        count: a.count + b.count,
      }),
      found.get(series) ?? { firstUs: Infinity, lastUs: 0, count: 0 },
    )
    found.set(series, total)
  }
  return [...found].sort(([a], [b]) => (a < b ? -1 : 1))
}
