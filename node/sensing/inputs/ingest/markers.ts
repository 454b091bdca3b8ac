import type { Format } from './format.ts'
import type { NumberReader } from './numbers.ts'
import type { Row } from './quotes.ts'

/** The rows that show which columns are usually empty. */
const SAMPLE_ROWS = 50

/**
 * Recognises the rows with which a device marks an event, such as a blink or a pressed button. They hold no sample and take
 * no time. Such a row has none of the wanted values, and has a word in a column that rows of samples leave empty, or
 * in place of the whole row.
 */
export class MarkerRows {
  count = 0
  readonly #format: Format
  readonly #numbers: NumberReader
  readonly #quiet = new Set<number>()

  /** @param rows - the first of the recording */
  constructor(format: Format, numbers: NumberReader, rows: readonly Row[]) {
    this.#format = format
    this.#numbers = numbers
    for (const { text } of rows.filter(({ line }) => line >= format.from).slice(0, SAMPLE_ROWS)) {
      try {
        format.cells.open(text ?? '')
      } catch {
        continue
      }
      if (this.#hasNoValue()) continue
      for (const column of format.names.keys()) if (this.#text(column) === '') this.#quiet.add(column)
    }
  }

  /** Tells whether the row that the cells have opened is a marker, and counts it. */
  take(): boolean {
    if (!this.#hasNoValue()) return false
    const filled = [...this.#format.names.keys()].filter((column) => this.#text(column) !== '')
    const isWordAlone = filled.length === 1 && filled[0] === 0 && /^\p{L}/u.test(this.#text(0)) && this.#isWord(0)
    const isMarker = isWordAlone || filled.some((column) => this.#quiet.has(column) && this.#isWord(column))
    if (isMarker) this.count += 1
    return isMarker
  }

  #hasNoValue(): boolean {
    const { cells, values } = this.#format
    return values.length > 0 && values.every((column) => cells.isEmpty(column))
  }

  #isWord(column: number): boolean {
    const text = this.#text(column)
    return /\p{L}{2}/u.test(text) && !this.#numbers.isMark(text)
  }

  #text(column: number): string {
    return this.#format.cells.text(column).trim()
  }
}
