import type { Zone } from '../../../../base/host/time-zone.ts'
import { HOUR_US, type Span, type Summary } from '../format/columns.ts'
import type { SeriesRun } from '../format/merge.ts'

/** Rows of one site and series. The columns follow the time, the site and the series. */
export interface Rows {
  readonly site: string
  /** Present in an export that has a column for it. */
  readonly series: string | undefined
  readonly timesUs: Float64Array
  readonly columns: readonly Float64Array[]
  /** The sum of each step, which an export does not write. */
  readonly sums?: Float64Array
}

/** The sum of expired readings. If it is unfit, the steps that it touches cannot be known and get no row. */
export type Part = Summary & { readonly isUnfit: boolean }
/** Sums come before the readings of their time. */
export type Item = SeriesRun | { readonly series?: string; readonly parts: readonly Part[] }
/** Returns the step that a time lies in. */
export type StepOf = (timeUs: number) => Span

export const READING_COLUMNS = ['value'] as const
export const STEP_COLUMNS = ['mean', 'min', 'max', 'count'] as const
/** Short runs of rows let the node do other work during an export. */
const MAX_ROWS = 4096

export async function* readingRows(site: string, runs: AsyncIterable<Item>): AsyncGenerator<Rows> {
  for await (const run of runs) {
    if ('parts' in run) continue
    const { series, timesUs, values } = run
    for (let at = 0; at < timesUs.length; at += MAX_ROWS)
      yield {
        site,
        series,
        timesUs: timesUs.subarray(at, at + MAX_ROWS),
        columns: [values.subarray(at, at + MAX_ROWS)],
      }
  }
}

/**
 * Steps are counted from the beginning of 1970, so all sites share them. In a zone they are counted on its wall clock, so a
 * day begins at midnight and may have 23 or 25 hours. Up to an hour, a step keeps its length.
 */
export function stepsOf(stepS: number, zone?: Zone): StepOf {
  const stepUs = Math.round(1e6 * stepS)
  const inZone = (wallUs: number): number =>
    wallUs + 1e6 * (zone!.timesOf(Math.floor(wallUs / 1e6))[0]! - Math.floor(wallUs / 1e6))
  function find(timeUs: number): Span {
    const offsetUs = 1e6 * (zone?.offsetAt(Math.floor(timeUs / 1e6)) ?? 0)
    let wallUs = timeUs + offsetUs - ((((timeUs + offsetUs) % stepUs) + stepUs) % stepUs)
    if (zone === undefined || stepUs <= HOUR_US) return { fromUs: wallUs - offsetUs, toUs: wallUs - offsetUs + stepUs }
    while (inZone(wallUs) > timeUs) wallUs -= stepUs
    while (inZone(wallUs + stepUs) <= timeUs) wallUs += stepUs
    return { fromUs: inZone(wallUs), toUs: inZone(wallUs + stepUs) }
  }
  let last = { fromUs: 0, toUs: 0 }
  return (timeUs) => (timeUs >= last.fromUs && timeUs < last.toUs ? last : (last = find(timeUs)))
}

interface Step extends Span {
  sum: number
  min: number
  max: number
  count: number
}

/** Sums up one series. */
class Steps {
  readonly done: Step[] = []
  readonly #stepOf: StepOf
  #step: Step | undefined
  /** The sums that have not been added yet, the next one last. */
  #parts: Part[] = []
  #unfitUntilUs = -Infinity

  constructor(stepOf: StepOf) {
    this.#stepOf = stepOf
  }

  take(item: Item): void {
    if ('parts' in item) {
      this.#addParts(Infinity)
      this.#parts = item.parts.toReversed()
      return
    }
    for (let at = 0; at < item.values.length; at++) {
      const [timeUs, value] = [item.timesUs[at]!, item.values[at]!]
      if (this.#parts.length > 0) this.#addParts(timeUs)
      this.#add(timeUs, value, value, value, 1)
    }
  }

  end(): void {
    this.#addParts(Infinity)
    this.#close()
  }

  #addParts(untilUs: number): void {
    while (this.#parts.length > 0 && this.#parts.at(-1)!.firstUs <= untilUs) {
      const { firstUs, lastUs, sum, min, max, count, isUnfit } = this.#parts.pop()!
      this.#add(firstUs, sum, min, max, count)
      if (isUnfit) this.#unfitUntilUs = Math.max(this.#unfitUntilUs, lastUs)
    }
  }

  #add(timeUs: number, sum: number, min: number, max: number, count: number): void {
    if (this.#step !== undefined && timeUs >= this.#step.toUs) this.#close()
    const step = (this.#step ??= { ...this.#stepOf(timeUs), sum: 0, min, max, count: 0 })
    step.sum += sum
    if (min < step.min) step.min = min
    if (max > step.max) step.max = max
    step.count += count
  }

  #close(): void {
    if (this.#step !== undefined && this.#step.fromUs > this.#unfitUntilUs) this.done.push(this.#step)
    this.#step = undefined
  }
}

/** A step without readings has no row. */
export async function* stepRows(site: string, items: AsyncIterable<Item>, stepOf: StepOf): AsyncGenerator<Rows> {
  const all = new Map<string | undefined, Steps>()
  function* rowsOf(series: string | undefined, { done }: Steps): Generator<Rows> {
    while (done.length > 0) {
      const some = done.splice(0, MAX_ROWS)
      const column = (of: (step: Step) => number): Float64Array => Float64Array.from(some, of)
      const others = (['min', 'max', 'count'] as const).map((key) => column((step) => step[key]))
      yield {
        site,
        series,
        timesUs: column((step) => step.fromUs),
        columns: [column((step) => step.sum / step.count), ...others],
        sums: column((step) => step.sum),
      }
    }
  }
  for await (const item of items) {
    const steps = all.get(item.series) ?? all.set(item.series, new Steps(stepOf)).get(item.series)!
    steps.take(item)
    if (steps.done.length * all.size > 16 * MAX_ROWS) yield* rowsOf(item.series, steps)
  }
  for (const [series, steps] of all) {
    steps.end()
    yield* rowsOf(series, steps)
  }
}
