import { countBefore, joined, ordered, sliced, within, type Columns, type Span } from './columns.ts'
import { PLAIN, tableOf, type Table } from './table.ts'

/** Ordered readings that are loaded when their turn comes. */
export interface Run {
  readonly firstUs: number
  readonly isImported?: boolean
  load(): Columns | Table | Promise<Columns | Table>
}

/** Readings of one series. Those of a plain signal have no name. */
export type SeriesRun = Columns & { readonly series?: string }

/** Yields the readings of a span, each once and each series in order. Only runs that overlap are in memory together. */
export async function* merged(runs: readonly Run[], span: Span): AsyncGenerator<SeriesRun> {
  const queue = runs.toSorted((a, b) => a.firstUs - b.firstUs)
  const held = new Map<string, Columns>()
  let isExact = true
  for (const [at, run] of queue.entries()) {
    if (held.size === 0) isExact = true
    for (const [series, whole] of tableOf(await run.load())) {
      const [before, loaded] = [held.get(series), within(whole, span)]
      if (loaded.values.length === 0) continue
      isExact &&= whole.hasExactTimes === true || run.isImported === true
      held.set(series, before === undefined ? loaded : ordered(joined([before, loaded])))
    }
    for (const [series, columns] of held) {
      const ready = countBefore(columns, queue[at + 1]?.firstUs ?? Infinity)
      if (ready === 0) continue
      yield {
        ...sliced(columns, 0, ready),
        ...(isExact && { hasExactTimes: true }),
        ...(series !== PLAIN && { series }),
      }
      if (ready === columns.values.length) held.delete(series)
      else held.set(series, sliced(columns, ready))
    }
  }
}
