import { CodedError } from '../../../../protocols/shared/errors.ts'
import { NUMBER } from '../../../base/text/csv.ts'

/** The common markers for a missing value. */
const MISSING = [
  '|na|n/a|n.a.|nan|null|nil|none|nodata|no data|missing|unavailable|unknown',
  '-|--|---|----|–|—|?|.|..|...|*|**|***',
  '#n/a|#n/a n/a|#div/0!|#value!|#ref!|#num!|#null!|#name?',
].flatMap((marks) => marks.split('|'))
const SPACED = /^([+-]?\d{1,3})((?:[ ']\d{3})+)(?=[.,]|$)/
const GROUPED = { '.': /^[+-]?\d{1,3}(?:,\d{3})+(?:\.\d*)?$/, ',': /^[+-]?\d{1,3}(?:\.\d{3})+(?:,\d*)?$/ }
/** Matches ambiguous numbers: the comma in 1,234 may be a decimal or a thousands mark, unlike in 0,123 and 12,34. */
const UNCLEAR = /^[+-]?[1-9]\d{0,2}[,.]\d{3}$/
const POWERS = Array.from({ length: 16 }, (_, power) => 10 ** power)
const [ZERO, MINUS, POINT, SPACE] = [48, 45, 46, 32]

export const BOOLEAN = /^\s*(?:true|false)\s*$/i

export type Decimal = '.' | ','

/** Reads the numbers of one file. The first unambiguous number decides between decimal point and decimal comma. */
export class NumberReader {
  /** Undefined until an unambiguous number has been seen. */
  decimal: Decimal | undefined
  readonly #texts: ReadonlySet<string>
  readonly #values: ReadonlySet<number>
  readonly #hasValues: boolean
  readonly #takesBooleans: boolean

  /** @param missing - additional markers for a missing value */
  constructor(missing: readonly (string | number)[] = [], takesBooleans = false) {
    this.#takesBooleans = takesBooleans
    const marks = missing.map((mark) => `${mark}`.trim().toLowerCase())
    this.#texts = new Set([...MISSING, ...marks])
    this.#values = new Set(marks.filter((mark) => NUMBER.test(mark)).map(Number))
    this.#hasValues = this.#values.size > 0
  }

  /**
   * @returns NaN for a missing value
   * @throws CodedError E_INPUT_NUMBER, without line number
   */
  read(cell: string, name: string): number {
    return this.#unlessMissing(this.#written(cell, name))
  }

  /**
   * Parses a plain number in place. It has up to 15 digits and a point, so the division is exact to the last bit.
   * Spaces around it are ignored.
   *
   * @returns NaN for all others, which {@link read} reads
   */
  plain(bytes: Uint8Array, start: number, end: number): number {
    if (this.decimal === ',') return NaN
    let from = start
    let to = end
    while (from < to && bytes[from]! <= SPACE) from += 1
    while (from < to && bytes[to - 1]! <= SPACE) to -= 1
    const isNegative = bytes[from] === MINUS
    if (isNegative) from += 1
    let digits = 0
    let point = -1
    if (to - from > 16) return NaN
    for (let at = from; at < to; at++) {
      const code = bytes[at]!
      if (code >= ZERO && code < ZERO + 10) digits = 10 * digits + code - ZERO
      else if (code === POINT && point < 0) point = at
      else return NaN
    }
    const count = to - from - (point < 0 ? 0 : 1)
    if (count === 0 || count > 15) return NaN
    if (point >= 0) this.decimal = '.'
    const size = point < 0 ? digits : digits / POWERS[to - point - 1]!
    return this.#unlessMissing(isNegative ? -size : size)
  }

  /** Like {@link read}, for a number that was parsed from JSON. */
  known(value: number, name: string): number {
    if (Number.isFinite(value)) return this.#unlessMissing(value)
    throw new CodedError('E_INPUT_NUMBER', `${name} is not a finite number: ${value}`)
  }

  #unlessMissing(value: number): number {
    return this.#hasValues && this.#values.has(value) ? NaN : value
  }

  /** Whether a text stands for no value. */
  isMark(cell: string): boolean {
    return this.#texts.has(cell.trim().toLowerCase())
  }

  /** Looks ahead at numbers to choose the decimal mark. */
  learn(cells: Iterable<string>): void {
    for (const cell of cells) this.decimal ??= toldDecimal(compact(cell))
  }

  #written(cell: string, name: string): number {
    if (this.isMark(cell)) return NaN
    if (this.#takesBooleans && BOOLEAN.test(cell)) return Number(/t/i.test(cell))
    const text = compact(cell)
    const told = toldDecimal(text)
    if (told === undefined && this.decimal === undefined && text.includes(',') && UNCLEAR.test(text)) {
      const [point, none] = [text.replace(',', '.'), text.replace(',', '')]
      throw new CodedError('E_INPUT_NUMBER', `${name} ${excerpt(text)} is ambiguous: it can mean ${point} or ${none}`, {
        hint: 'write the numbers with a decimal point, or without thousands separators',
      })
    }
    const decimal = this.decimal ?? told ?? '.'
    const plain = GROUPED[decimal].test(text) ? text.replaceAll(decimal === '.' ? ',' : '.', '') : text
    const pointed = decimal === '.' ? plain : plain.includes('.') ? '' : plain.replace(',', '.')
    const value = NUMBER.test(pointed) ? Number(pointed) : NaN
    if (!Number.isFinite(value)) throw this.#refusal(cell, name, told)
    this.decimal ??= told
    return value
  }

  #refusal(cell: string, name: string, told: Decimal | undefined): CodedError {
    const isMixed = told !== undefined && this.decimal !== undefined && told !== this.decimal
    const before = this.decimal === '.' ? 'a decimal point' : 'a decimal comma'
    const why = isMixed && /^[\d.,+-]+$/.test(cell.trim()) ? `, as numbers before it have ${before}` : ''
    return new CodedError('E_INPUT_NUMBER', `${name} is not a finite number${why}: ${excerpt(cell.trim())}`)
  }
}

/** Normalises the many ways to write a minus, a digit, and a space between thousands. */
function compact(cell: string): string {
  const text = cell.normalize('NFKC').replaceAll('\u2212', '-').trim()
  return text.replace(SPACED, (_, first: string, groups: string) => first + groups.replaceAll(/[ ']/g, ''))
}

function toldDecimal(text: string): Decimal | undefined {
  const [comma, point] = [text.lastIndexOf(','), text.lastIndexOf('.')]
  if (comma === point || !/^[+-]?[\d.,]+(?:e[+-]?\d+)?$/i.test(text)) return undefined
  if (comma >= 0 && point >= 0) return comma > point ? ',' : '.'
  const [mark, other] = comma >= 0 ? ([',', '.'] as const) : (['.', ','] as const)
  // A mark that comes twice stands between thousands.
  if (text.indexOf(mark) !== text.lastIndexOf(mark)) return GROUPED[other].test(text) ? other : undefined
  return UNCLEAR.test(text) ? undefined : mark
}

export function excerpt(text: string): string {
  return JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text)
}
