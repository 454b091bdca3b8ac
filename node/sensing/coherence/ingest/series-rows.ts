import { CodedError } from '../../../../protocols/shared/errors.ts'
import { columnOf, noColumn, type Format } from './format.ts'
import { excerpt } from './numbers.ts'

/** The columns in which services say which series a row belongs to. */
const SERIES_NAME = /^(?:(?:entity|statistic|sensor|device)[_ ]?id|_measurement|_field)$/i
/** These columns often tell sensors apart too. They matter only where no check of the times would notice a mixture. */
const PLACE_NAME = /^(?:site|series|sensor|device|station|location|room|host|topic|channel|name)(?:[_ ]?(?:id|name))?$/i

/** Picks one series from an export that has a row for each reading of each sensor. */
export class SeriesRows {
  readonly #format: Format
  readonly #wanted: (readonly [column: number, value: string])[]
  /** The columns that name a series, each with its value in the first row. */
  readonly #keys: { column: number; first?: string }[]

  /**
   * @param where - conditions of the form COLUMN=VALUE
   * @throws CodedError E_INPUT_COLUMN if a condition names no column
   */
  constructor(format: Format, where: readonly string[] = [], heedsPlaces = false) {
    const { names, values, from } = format
    this.#format = format
    this.#wanted = where.map((condition) => {
      const [, name, value = ''] = /^([^=]+)=(.*)$/.exec(condition) ?? []
      if (name === undefined)
        throw new CodedError('E_INPUT_COLUMN', `${excerpt(condition)} is not a condition`, {
          hint: 'write COLUMN=VALUE',
        })
      const column = columnOf(names, name, from)
      if (column < 0) throw noColumn(from, name, names)
      return [column, value.trim()] as const
    })
    const isKey = (name: string): boolean => SERIES_NAME.test(name) || (heedsPlaces && PLACE_NAME.test(name))
    const named = [...names.keys()].filter((at) => isKey(names[at]!) && !values.includes(at))
    // InfluxDB gives each combination of tags a table of its own.
    const table = names.includes('_time') && names.includes('table') ? [names.indexOf('table')] : []
    this.#keys = [...named, ...table].map((column) => ({ column }))
  }

  /** Whether the row that the cells have opened meets the conditions. */
  isWanted(): boolean {
    return this.#wanted.length === 0 || this.#wanted.every(([column, value]) => this.#text(column) === value)
  }

  /** @returns an error if the row that the cells have opened belongs to another series than the rows before it */
  mixture(): CodedError | undefined {
    for (const key of this.#keys) {
      const [name, value] = [this.#format.names[key.column], this.#text(key.column)]
      if (value === '' || value === (key.first ??= value)) continue
      const message = `the file holds several series: ${name} changes from ${excerpt(key.first)} to ${excerpt(value)}`
      return new CodedError('E_INPUT_COLUMN', message, {
        hint: `choose one with --where ${JSON.stringify(`${name}=${key.first.slice(0, 255)}`)} (signal.where)`,
      })
    }
    return undefined
  }

  #text(column: number): string {
    return this.#format.cells.text(column).trim()
  }
}
