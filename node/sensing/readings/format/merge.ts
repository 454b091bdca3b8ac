import { countBefore, joined, NO_READINGS, ordered, sliced, within, type Columns, type Span } from './columns.ts'

/** Ordered readings that are loaded when their turn comes. */
export interface Run {
  readonly firstUs: number
  readonly isImported?: boolean
  load(): Columns | Promise<Columns>
}

/** Yields the readings of a span in order, each once. Only runs that overlap are in memory together. */
export async function* merged(runs: readonly Run[], span: Span): AsyncGenerator<Columns> {
  const queue = runs.toSorted((a, b) => a.firstUs - b.firstUs)
  let held = NO_READINGS
  let isExact = true
  for (const [at, run] of queue.entries()) {
    const whole = await run.load()
    const loaded = within(whole, span)
    if (held.values.length === 0) isExact = true
    isExact &&= loaded.values.length === 0 || whole.hasExactTimes === true || run.isImported === true
    held = held.values.length === 0 ? loaded : ordered(joined([held, loaded]))
    const ready = countBefore(held, queue[at + 1]?.firstUs ?? Infinity)
    if (ready > 0) yield { ...sliced(held, 0, ready), ...(isExact && { hasExactTimes: true }) }
    held = sliced(held, ready)
  }
}
