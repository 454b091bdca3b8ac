import { MAX_SERIES_BYTES } from '../../../../../protocols/readings/series.ts'
import { areReadings, fromBytes, joined, sliced, toBytes, type Columns } from './columns.ts'

/** Readings by the name of their series. Those of a plain signal have the name `PLAIN`. No series is empty. */
export type Table = ReadonlyMap<string, Columns>
export type IsWanted = (series: string) => boolean

export const PLAIN = ''
export const NO_TABLE: Table = new Map()

export function tableOf(readings: Columns | Table, series = PLAIN): Table {
  if (!('timesUs' in readings)) return readings
  return readings.values.length === 0 ? NO_TABLE : new Map([[series, readings]])
}

export function mapped(table: Table, change: (columns: Columns, series: string) => Columns | undefined): Table {
  const changed = new Map<string, Columns>()
  for (const [series, before] of table) {
    const columns = change(before, series)
    if (columns !== undefined && columns.values.length > 0) changed.set(series, columns)
  }
  return changed
}

/** The series of the result are in the order of their names. Their readings are not sorted. */
export function united(tables: readonly Table[]): Table {
  const pieces = new Map<string, Columns[]>()
  for (const table of tables)
    for (const [series, columns] of table) (pieces.get(series) ?? pieces.set(series, []).get(series)!).push(columns)
  return new Map([...pieces.keys()].sort().map((series) => [series, joined(pieces.get(series)!)]))
}

export function countOf(table: Table): number {
  return table.values().reduce((sum, { values }) => sum + values.length, 0)
}

/** The readings must be ordered, and there must be at least one. */
export function endsOf(table: Table): { firstUs: number; lastUs: number } {
  return {
    firstUs: table.values().reduce((first, { timesUs }) => Math.min(first, timesUs[0]!), Infinity),
    lastUs: table.values().reduce((last, { timesUs }) => Math.max(last, timesUs.at(-1)!), 0),
  }
}

/** Returns the rows `from` to `to`, counted through one series after the other. */
export function rowsOf(table: Table, from: number, to = Infinity): Table {
  let end = 0
  return mapped(table, (columns) => {
    const start = end
    end += columns.values.length
    return sliced(columns, Math.max(0, from - start), Math.max(0, Math.min(to, end) - start))
  })
}

/** Returns `[name, count]` for each series, as JSON. */
export function directoryOf(table: Table): string {
  return JSON.stringify(Array.from(table, ([series, { values }]) => [series, values.length]))
}

/** @throws unless the text is a directory of so many readings */
export function parseDirectory(text: string, count: number): [series: string, count: number][] {
  const list = JSON.parse(text) as [string, number][]
  const isValid = list.every(
    ([series, length]) =>
      typeof series === 'string' && series.length <= MAX_SERIES_BYTES && Number.isInteger(length) && length > 0,
  )
  if (isValid && list.reduce((sum, [, length]) => sum + length, 0) === count) return list
  throw new RangeError('the list of series does not fit the readings')
}

/** Returns the directory, a line feed, and the readings of all series as `toBytes` writes them. */
export function tableToBytes(table: Table): Uint8Array {
  return Buffer.concat([Buffer.from(`${directoryOf(table)}\n`), toBytes(joined([...table.values()]))])
}

/** Unites what `tableToBytes` has written. A row often has one reading of each series, so it makes no table for each. */
export function tableFromBytes(rows: Iterable<Uint8Array>): Table {
  const table = new GrowingTable()
  for (const bytes of rows) {
    const end = bytes.indexOf(10)
    const all = fromBytes(bytes.subarray(end + 1))
    if (!areReadings(all)) throw new RangeError('a time or a value is out of range')
    let at = 0
    for (const [series, count] of parseDirectory(new TextDecoder().decode(bytes.subarray(0, end)), all.values.length))
      for (const to = at + count; at < to; at++) table.add(series, all.timesUs[at]!, all.values[at]!)
  }
  return table.finish()
}

/** Collects single readings. */
export class GrowingTable {
  count = 0
  readonly #rows = new Map<string, { timesUs: number[]; values: number[] }>()

  add(series: string, timeUs: number, value: number): void {
    const rows = this.#rows.get(series)
    this.count++
    if (rows === undefined) return void this.#rows.set(series, { timesUs: [timeUs], values: [value] })
    rows.timesUs.push(timeUs)
    rows.values.push(value)
  }

  finish(): Table {
    const all = { timesUs: new Float64Array(this.count), values: new Float64Array(this.count) }
    const table = new Map<string, Columns>()
    let at = 0
    for (const [series, { timesUs, values }] of this.#rows) {
      all.timesUs.set(timesUs, at)
      all.values.set(values, at)
      table.set(series, sliced(all, at, (at += values.length)))
    }
    return table
  }
}
