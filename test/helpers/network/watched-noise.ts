import { SeriesSet } from '../../../node/extras/ops/watch/series.ts'
import { gaussian, mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { MemorySublevel } from '../storage/memory-sublevel.ts'

export const STEP_MS = 300_000

/** A set of series whose clock the caller sets. */
export function virtualSeries(store = new MemorySublevel()) {
  const clock = { nowMs: 1_800_000_000_000 }
  const overBudget = []
  const onOverBudget = (id) => overBudget.push(id)
  const series = new SeriesSet({ store, stepMs: STEP_MS, budget: 1, now: () => clock.nowMs, onOverBudget })
  /** Gives each series one reading, lets its step end, and returns the surprises. */
  function step(readings: Record<string, number>) {
    for (const [name, value] of Object.entries(readings)) series.add(name, clock.nowMs, value)
    clock.nowMs += STEP_MS
    return series.look()
  }
  return { series, clock, step, overBudget, store }
}

/** How many alerts each series raises on Gaussian noise. */
export function alertsOnNoise(names: string[], days: number, seed: number): number[] {
  const { step } = virtualSeries()
  const random = mulberry32(seed)
  const counts = names.map(() => 0)
  let before = []
  for (let at = 0; at < 288 * days; at++) {
    const ids = step(Object.fromEntries(names.map((name) => [name, gaussian(random)]))).map(({ id }) => id)
    for (const id of ids) if (!before.includes(id)) counts[names.findIndex((name) => name.endsWith(id.slice(8)))]++
    before = ids
  }
  return counts
}
