import type { Columns } from '../format/columns.ts'

/** Rows of one site. The columns follow the time and the site. */
export interface Rows {
  readonly site: string
  readonly timesUs: Float64Array
  readonly columns: readonly Float64Array[]
}

export const READING_COLUMNS = ['value'] as const
export const STEP_COLUMNS = ['mean', 'min', 'max', 'count'] as const
/** Short runs of rows let the node do other work during an export. */
const MAX_ROWS = 4096

export async function* readingRows(site: string, runs: AsyncIterable<Columns>): AsyncGenerator<Rows> {
  for await (const { timesUs, values } of runs)
    for (let at = 0; at < timesUs.length; at += MAX_ROWS)
      yield { site, timesUs: timesUs.subarray(at, at + MAX_ROWS), columns: [values.subarray(at, at + MAX_ROWS)] }
}

type Step = [startUs: number, sum: number, min: number, max: number, count: number]

/** Steps are counted from the beginning of 1970, so all sites share them. A step without readings has no row. */
export async function* stepRows(site: string, runs: AsyncIterable<Columns>, stepUs: number): AsyncGenerator<Rows> {
  const steps: Step[] = []
  function rowsOf(done: readonly Step[]): Rows {
    const column = (of: (step: Step) => number): Float64Array => Float64Array.from(done, of)
    const columns = [column((step) => step[1] / step[4]), ...[2, 3, 4].map((k) => column((step) => step[k]!))]
    return { site, timesUs: column(([startUs]) => startUs), columns }
  }
  for await (const { timesUs, values } of runs) {
    let step = steps.at(-1)
    for (let at = 0; at < timesUs.length; at++) {
      const [timeUs, value] = [timesUs[at]!, values[at]!]
      if (step === undefined || timeUs >= step[0] + stepUs)
        steps.push((step = [timeUs - (timeUs % stepUs), 0, value, value, 0]))
      step[1] += value
      if (value < step[2]) step[2] = value
      if (value > step[3]) step[3] = value
      step[4] += 1
    }
    while (steps.length > MAX_ROWS) yield rowsOf(steps.splice(0, MAX_ROWS))
  }
  if (steps.length > 0) yield rowsOf(steps)
}
