import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isObject } from '../../../../protocols/shared/is-object.ts'
import { jsonIn } from '../../../../protocols/shared/json-in.ts'
import { CR, LF } from '../../../base/text/lines.ts'
import { fieldsOf, type Separator } from '../../../base/text/csv.ts'
import { excerpt, type NumberReader } from './numbers.ts'
import { SKIP_BAD } from './remedies.ts'

/** Gives access to the cells of one row at a time. */
export interface Cells {
  /** @throws CodedError E_INPUT_SYNTAX, without line number */
  open(row: string): void
  /**
   * Opens a plain row in place. A plain row has no quotes and no more fields than columns, like nearly all rows.
   *
   * @returns the end of its line; -1 if the row must be opened as text
   */
  openPlain(bytes: Buffer, from: number): number
  /** @returns '' where there is none */
  text(column: number): string
  /** Present if `text` gives a number as it was read. This gives all the digits that the row has. */
  digits?(column: number): string
  /** This is called for every row, so it creates no string. */
  isEmpty(column: number): boolean
  /** @returns NaN for a missing value. @throws CodedError E_INPUT_NUMBER, without line number */
  number(column: number): number
}

const [SPACE, QUOTE, COLON, BACKTICK] = [32, 34, 58, 96]
const [SLASH, LESS, EQUALS, BRACKET] = [47, 60, 61, 91]
/** `-`, `.`, digits and letters: others may begin an empty row or a remark. */
const PLAIN_START = 45

/** Cells of CSV. */
export class CsvCells implements Cells {
  readonly #separator: Separator
  readonly #code: number
  readonly #names: readonly string[]
  readonly #numbers: NumberReader
  /** The fields of a row that was opened as text. */
  #fields: readonly string[] | undefined
  #bytes: Buffer = Buffer.alloc(0)
  /** where each field of a plain row begins, and one after the last */
  readonly #starts: Int32Array
  #count = 0

  constructor(separator: Separator, names: readonly string[], numbers: NumberReader) {
    this.#separator = separator
    this.#code = separator.charCodeAt(0)
    this.#names = names
    this.#numbers = numbers
    this.#starts = new Int32Array(names.length + 1)
  }

  openPlain(bytes: Buffer, from: number): number {
    const starts = this.#starts
    const code = this.#code
    const first = bytes[from]!
    if (first < PLAIN_START || first === code || first === BACKTICK || code === SPACE) return -1
    // Comments and markers.
    if (first === SLASH || (first >= LESS && first <= EQUALS) || first === BRACKET) return -1
    if (first === PLAIN_START && bytes[from + 1] === PLAIN_START) return -1
    let count = 1
    let at = from
    starts[0] = from
    for (let found = first; found !== LF; found = bytes[++at]!) {
      // Digits, and what stands between them.
      if (found >= PLAIN_START && found <= COLON) continue
      if (found === code) {
        if (count === starts.length - 1) return -1
        starts[count++] = at + 1
      } else if (found === QUOTE || (found === CR && bytes[at + 1] !== LF)) return -1
    }
    starts[count] = at + 1
    this.#fields = undefined
    this.#bytes = bytes
    this.#count = count
    return at
  }

  open(row: string): void {
    this.#fields = []
    const fields = fieldsOf(row, this.#separator)
    if (fields === undefined) throw new CodedError('E_INPUT_SYNTAX', `a quote is not closed: ${excerpt(row)}`)
    this.#checkWidth(row, fields)
    this.#fields = fields
  }

  text(column: number): string {
    if (this.#fields !== undefined) return this.#fields[column] ?? ''
    if (column >= this.#count) return ''
    const [from, to] = [this.#starts[column]!, this.#starts[column + 1]! - 1]
    return this.#bytes.toString('utf8', from, to)
  }

  isEmpty(column: number): boolean {
    if (this.#fields === undefined && column < this.#count) {
      const from = this.#starts[column]!
      if (from < this.#starts[column + 1]! - 1 && this.#bytes[from]! > SPACE) return false
    }
    return this.text(column).trim() === ''
  }

  number(column: number): number {
    if (this.#fields === undefined && column < this.#count) {
      const value = this.#numbers.plain(this.#bytes, this.#starts[column]!, this.#starts[column + 1]! - 1)
      if (!Number.isNaN(value)) return value
    }
    return this.#numbers.read(this.text(column), this.#names[column]!)
  }

  /** Spreadsheets leave empty fields after the last column. A value there means that the columns were misread. */
  #checkWidth(row: string, fields: readonly string[]): void {
    const width = this.#names.length
    if (fields.slice(width).every((field) => field.trim() === '')) return
    const isComma = this.#separator === ',' && fields.some((field) => /^\s*\d+$/.test(field))
    const commas = isComma ? '; decimal commas need quotes, or semicolons between the columns' : ''
    const message = `${fields.length} fields, but ${width} columns in the header: ${excerpt(row)}`
    throw new CodedError('E_INPUT_SYNTAX', message, {
      hint: `if the header is too short, add the missing names to it; if only this line is wrong, ${SKIP_BAD} to skip it${commas}`,
    })
  }
}

/** Values of JSON objects, one a line. */
export class JsonCells implements Cells {
  readonly #keys: readonly string[]
  readonly #numbers: NumberReader
  #row: Record<string, unknown> = {}
  #line = ''
  #bytes: Buffer | undefined
  #text = ''

  constructor(keys: readonly string[], numbers: NumberReader) {
    this.#keys = keys
    this.#numbers = numbers
  }

  openPlain(bytes: Buffer, from: number): number {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes
      this.#text = bytes.toString()
    }
    // Offsets in the text equal offsets in the bytes only for ASCII.
    if (this.#text.length !== bytes.length) return -1
    const to = this.#text.indexOf('\n', from)
    const row = objectIn((this.#line = this.#text.slice(from, to)))
    if (row === undefined) return -1
    this.#row = row
    return to
  }

  open(row: string): void {
    this.#row = {}
    this.#row = parseObject((this.#line = row))
  }

  digits(column: number): string {
    const asWritten = (_: string, value: unknown, context?: { source?: string }): unknown =>
      typeof value === 'number' ? context?.source : value
    return String(JSON.parse(this.#line.replaceAll(NOT_JSON, '$1null'), asWritten)[this.#keys[column] ?? ''])
  }

  text(column: number): string {
    const value = this.#row[this.#keys[column] ?? '']
    return value === undefined || value === null ? '' : String(value)
  }

  isEmpty(column: number): boolean {
    return (this.#row[this.#keys[column] ?? ''] ?? '') === ''
  }

  number(column: number): number {
    const key = this.#keys[column] ?? ''
    const value = this.#row[key]
    if (typeof value === 'number') return this.#numbers.known(value, key)
    return this.#numbers.read(this.text(column), key)
  }
}

/** Python writes NaN and Infinity, which JSON does not have. */
const NOT_JSON = /([:,[]\s*)-?(?:NaN|Infinity)(?=\s*[,}\]])/g

/** @throws CodedError E_INPUT_SYNTAX, without line number */
export function parseObject(line: string): Record<string, unknown> {
  const row = objectIn(line) ?? objectIn(line.replaceAll(NOT_JSON, '$1null'))
  if (row === undefined) throw new CodedError('E_INPUT_SYNTAX', `not a JSON object: ${excerpt(line)}`)
  return row
}

function objectIn(line: string): Record<string, unknown> | undefined {
  const row = jsonIn(line)
  return isObject(row) ? row : undefined
}
