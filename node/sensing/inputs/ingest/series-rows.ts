import { isSeriesKey, MAX_SERIES, seriesKey, tagsOf } from '../../../../protocols/readings/series.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { columnOf, noColumn, type Format } from './format.ts'
import { BOOLEAN, excerpt } from './numbers.ts'

/** The columns in which services say which series a row belongs to. */
const SERIES_NAME = /^(?:(?:entity|statistic|sensor|device)[_ ]?id|_measurement|_field)$/i
/** These columns often tell sensors apart too. They matter only where no check of the times would notice a mixture. */
const PLACE_NAME = /^(?:site|series|sensor|device|station|location|room|host|topic|channel|name)(?:[_ ]?(?:id|name))?$/i

/** Picks one series from an export that has a row for each reading of each sensor, or names the series of each row. */
export class SeriesRows {
  /** The series of the last row, if the table is an export of many. */
  name: string | undefined
  #nameColumn: number
  /** The names by the cells that hold them. */
  readonly #names = new Map<string, string>()
  readonly #format: Format
  readonly #wanted: (readonly [column: number, value: string])[]
  /** The columns that name a series, each with its value in the first row of each named series. */
  readonly #keys: { column: number; firsts: Map<string | undefined, string> }[]

  /**
   * @param where - conditions of the form COLUMN=VALUE
   * @throws CodedError E_INPUT_COLUMN if a condition names no column
   */
  constructor(format: Format, where: readonly string[] = [], heedsPlaces = false, takesSeries = false) {
    const { names, values, from } = format
    this.#format = format
    this.#nameColumn = takesSeries ? names.indexOf('series') : -1
    this.#wanted = where.map((condition) => {
      const [, name, value = ''] = /^([^=]+)=(.*)$/.exec(condition) ?? []
      if (name === undefined)
        throw new CodedError('E_INPUT_COLUMN', `${excerpt(condition)} is not a condition`, {
          hint: 'write COLUMN=VALUE',
        })
      const column = columnOf(names, name, from)
      if (column < 0) throw noColumn(from, name, names)
      return [column, normalize(value.trim())] as const
    })
    const last = new Map(this.#wanted)
    for (const [column, value] of this.#wanted)
      if (last.get(column) !== value)
        throw new CodedError('E_INPUT_COLUMN', '--where gives two values for one column, so no row can match', {
          hint: 'give one value for each column',
        })
    const isKey = (name: string): boolean => SERIES_NAME.test(name) || (heedsPlaces && PLACE_NAME.test(name))
    const named = [...names.keys()].filter((at) => isKey(names[at]!) && !values.includes(at))
    // InfluxDB gives each combination of tags a table of its own.
    const table = names.includes('_time') && names.includes('table') ? [names.indexOf('table')] : []
    this.#keys = [...named, ...table].map((column) => ({ column, firsts: new Map() }))
  }

  /** Whether the row that the cells have opened meets the conditions. */
  isWanted(): boolean {
    return this.#wanted.length === 0 || this.#wanted.every(([column, value]) => normalize(this.#text(column)) === value)
  }

  /** @returns an error if the row that the cells have opened belongs to another series than the rows before it */
  mixture(): CodedError | undefined {
    const problem = this.#nameColumn < 0 ? undefined : this.#readName()
    if (problem !== undefined) return new CodedError('E_INPUT_COLUMN', problem)
    for (const { column, firsts } of this.#keys) {
      const [name, value] = [this.#format.names[column], this.#text(column)]
      if (value === '' || column === this.#nameColumn) continue
      const first = firsts.get(this.name) ?? firsts.set(this.name, value).get(this.name)!
      if (value === first) continue
      const message = `the file holds several series: ${name} changes from ${excerpt(first)} to ${excerpt(value)}`
      return new CodedError('E_INPUT_COLUMN', message, {
        hint: `choose one with --where ${JSON.stringify(`${name}=${first.slice(0, 255)}`)} (signal.where)`,
      })
    }
    return undefined
  }

  /** @returns what is wrong with the row's series */
  #readName(): string | undefined {
    const cell = this.#format.cells.text(this.#nameColumn)
    if ((this.name = this.#names.get(cell)) !== undefined) return undefined
    // An export puts an apostrophe before a name that a spreadsheet would take for a formula.
    const text = cell.replace(/^'(?=\s*[=+\-@])|\r$/g, '')
    const name = seriesKey(tagsOf(text))
    if (text === '' || (name.length === text.length && isSeriesKey(name))) this.#names.set(cell, (this.name = name))
    // Other programs use the column for other names, and such a file must hold one series.
    else if (this.#names.size === 0) this.#nameColumn = -1
    else return `${excerpt(text)} is not the name of a series, such as field=heat,room=hall`
    return this.#names.size > MAX_SERIES ? `the file holds more than ${MAX_SERIES} series` : undefined
  }

  #text(column: number): string {
    return this.#format.cells.text(column).trim()
  }
}

/** The formats write one value as True, true, 1 or 1.0. */
function normalize(cell: string): string {
  return BOOLEAN.test(cell) ? String(Number(/t/i.test(cell))) : cell.replace(/^(-?\d+)\.0$/, '$1')
}
