// InfluxDB's line protocol. test/interop/line-protocol.test.ts compares this parser with InfluxDB's, and lists where they differ.
import { MAX_READING } from '../routes.ts'

const SECONDS = { ns: 1e-9, n: 1e-9, '': 1e-9, us: 1e-6, u: 1e-6, ms: 1e-3, s: 1, m: 60, h: 3600 }
export type Precision = keyof typeof SECONDS

const MAX_SERIES_CHARS = 65_535
const [LF, SPACE, QUOTE, HASH, COMMA, MINUS, DOT, ZERO, EQUALS, BACKSLASH] = [10, 32, 34, 35, 44, 45, 46, 48, 61, 92]
/** Besides spaces, these may surround the parts of a line: NUL, tab, CR and the byte order mark. */
const BLANKS: readonly number[] = [SPACE, 0, 9, 13, 0xfeff]
export const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/
const INTEGER = /^[+-]?\d+i$|^\d+u$/
const BOOLEAN = /^(?:t|true|f|false)$/i
/** Nearly all lines have no escape, no text field and no further blank. */
const PLAIN_SERIES = /[!"$-[\]-~][^ \\\n]* /y
const PLAIN_FIELDS = /(?:[\w.-]+=[\w.+-]+,){0,255}[\w.-]+=[\w.+-]+[ \n]/y
/** A double holds every integer with so many digits. */
const EXACT_DIGITS = 15
const POWERS_OF_TEN = Array.from({ length: EXACT_DIGITS + 1 }, (_, power) => Number(`1e${power}`))
const NO_FIELDS = 'a line needs a measurement, a space and fields, as in `volts value=230.1`'

export interface Series {
  readonly measurement: string
  /** Ordered by key. */
  readonly tags: ReadonlyMap<string, string>
  /** The series as line protocol writes it, with its tags in order. */
  readonly key: string
}

type Field = readonly [name: string, text: string]

export interface Point {
  readonly line: number
  /** The lines of one batch that write a series in the same way share this object. */
  readonly series: Series
  /** Each name once, with its value as it was written, for `fieldValue`. That of a text field begins with a quote. */
  readonly fields: readonly Field[]
  /** Unix seconds, or NaN if the line has no time. */
  readonly time: number
}

export interface BadLine {
  readonly line: number
  readonly problem: string
  /** A stray quote also takes the following lines with it. */
  readonly lines: number
  /** Present if the problem concerns only this series. */
  readonly series: Series | undefined
}

export function* parsePoints(
  text: string,
  precision: Precision,
  cache = new SeriesCache(),
): Generator<Point | BadLine> {
  const unit = SECONDS[precision]
  const batch = new Batch(text, unit, cache)
  for (let at = 0, line = 1; at < text.length; at++, line++) {
    const plain = batch.plainPoint(at, line)
    if (plain !== undefined) {
      at = batch.end
      yield plain
      continue
    }
    const from = skipBlanks(text, at)
    const lineEnd = endOfLine(text, from)
    at = lineEnd
    if (from === lineEnd || text.charCodeAt(from) === HASH) continue
    const seriesEnd = find(text, from, SPACE)
    const series = cache.parse(text.slice(from, seriesEnd)).series
    const { fields, end, problem: fieldProblem } = readFields(text, skipBlanks(text, seriesEnd))
    if (end > lineEnd) at = endOfLine(text, end)
    const stamp = text.slice(skipBlanks(text, end), at).trimEnd()
    const lines = at === lineEnd ? 1 : text.slice(from, at).trimEnd().split('\n').length
    const problem =
      fieldProblem ?? (/^(?:-?\d+)?$/.test(stamp) ? undefined : `the time ${quoted(stamp)} is not a whole number`)
    if (typeof series === 'string') yield { line, problem: series, lines, series: undefined }
    else if (problem !== undefined)
      yield { line, problem, lines, series: lines === 1 && problem !== NO_FIELDS ? series : undefined }
    // A double holds the present to a quarter of a microsecond, which is finer than any clock bound.
    else yield { line, series, fields: [...fields], time: stamp === '' ? NaN : Number(stamp) * unit }
    line += lines - 1
  }
}

interface Known {
  readonly written: string
  /** The series, or what is wrong with it. */
  readonly series: Series | string
  /** The series of the plain line that last followed one of this series. Sensors tend to report in the same order. */
  next: Known | undefined
}

/** Remembers how series were written and named. It copies its texts, because a slice would keep its whole batch in memory. */
export class SeriesCache {
  /** An estimate of its size. */
  bytes = 0
  readonly #known = new Map<string, Known>()
  readonly #names = new Map<Series, Map<string, string>>()

  parse(text: string): Known {
    const known = this.#known.get(text)
    if (known !== undefined) return known
    const written = structuredClone(text)
    this.bytes += 800 + 8 * written.length
    return this.#known.set(written, { written, series: seriesOf(written), next: undefined }).get(written)!
  }

  findName(series: Series, field: string): string | undefined {
    return this.#names.get(series)?.get(field)
  }

  addName(series: Series, field: string, name: string): string {
    this.bytes += 100 + 2 * (field.length + name.length)
    this.#names.set(series, (this.#names.get(series) ?? new Map<string, string>()).set(structuredClone(field), name))
    return name
  }
}

/** Reads the plain lines of a batch with few copies. */
class Batch {
  /** Where the last plain line ended. */
  end = 0
  readonly #text: string
  readonly #unit: number
  readonly #cache: SeriesCache
  #last: Known | undefined

  constructor(text: string, unit: number, cache: SeriesCache) {
    this.#cache = cache
    this.#text = text
    this.#unit = unit
  }

  /** @returns undefined if the line needs the general rules */
  plainPoint(from: number, line: number): Point | undefined {
    const text = this.#text
    const known = this.#seriesAt(from)
    if (known === undefined || typeof known.series === 'string') return undefined
    let at = (PLAIN_FIELDS.lastIndex = from + known.written.length + 1)
    if (!PLAIN_FIELDS.test(text)) return undefined
    const end = PLAIN_FIELDS.lastIndex - 1
    let fields: Field[] | undefined
    while (at < end) {
      const name = at
      const equals = text.indexOf('=', at)
      for (at = equals + 1; at < end && text.charCodeAt(at) !== COMMA;) at++
      const field: Field = [text.slice(name, equals), text.slice(equals + 1, at++)]
      if (fields === undefined) fields = [field]
      else fields.push(field)
    }
    this.end = text.charCodeAt(end) === LF ? end : endOfLine(text, end)
    // Up to the year 2116 in nanoseconds, the product is exact, so the sum is rounded only once.
    const split = Math.max(at, this.end - 9)
    const stamp = at >= this.end ? NaN : 1e9 * digitsIn(text, at, split) + digitsIn(text, split, this.end)
    if (at < this.end && !(stamp < 4e18)) return undefined
    const distinct = fields!.length === 1 ? fields! : [...new Map(fields)]
    return { line, series: known.series, fields: distinct, time: stamp * this.#unit }
  }

  #seriesAt(from: number): Known | undefined {
    const text = this.#text
    const guess = this.#last?.next
    const end = from + (guess?.written.length ?? 0)
    if (guess !== undefined && text.charCodeAt(end) === SPACE && text.slice(from, end) === guess.written)
      return (this.#last = guess)
    PLAIN_SERIES.lastIndex = from
    if (!PLAIN_SERIES.test(text)) return undefined
    const known = this.#cache.parse(text.slice(from, PLAIN_SERIES.lastIndex - 1))
    if (this.#last !== undefined) this.#last.next = known
    return (this.#last = known)
  }
}

/** @returns NaN if there is anything but digits */
function digitsIn(text: string, from: number, to: number): number {
  let value = 0
  for (let at = from; at < to; at++) {
    const digit = text.charCodeAt(at) - ZERO
    if (digit < 0 || digit > 9) return NaN
    value = 10 * value + digit
  }
  return value
}

/** The digits and the power of ten are exact, so their quotient is the nearest double. @returns NaN for any other text */
function shortDecimal(text: string): number {
  const from = text.charCodeAt(0) === MINUS ? 1 : 0
  if (text.length - from > EXACT_DIGITS) return NaN
  let digits = 0
  let dot = -1
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code >= ZERO && code <= ZERO + 9) digits = 10 * digits + (code - ZERO)
    else if (code === DOT && dot < 0 && at > from) dot = at
    else return NaN
  }
  if (text.length === from) return NaN
  return (from === 1 ? -digits : digits) / POWERS_OF_TEN[dot < 0 ? 0 : text.length - dot - 1]!
}

/** @returns the number that a field stands for, or why it cannot be a reading */
export function fieldValue(text: string, field = '', measurement = ''): number | string {
  const short = shortDecimal(text)
  if (!Number.isNaN(short)) return short
  if (BOOLEAN.test(text)) return Number(/^t/i.test(text))
  const isInteger = INTEGER.test(text)
  if (!isInteger && !DECIMAL.test(text)) return `${quoted(text)} is not a number`
  // An integer has no negative zero.
  const value = isInteger ? Number.parseFloat(text) + 0 : Number.parseFloat(text)
  if (!(Math.abs(value) <= MAX_READING)) return `${quoted(text)} is too large`
  const isRounded = isInteger && !Number.isSafeInteger(value) && BigInt(value) !== BigInt(text.slice(0, -1))
  // Docker gives its times and its use of the CPU in nanoseconds, whose last digits mean nothing.
  if (isRounded && (measurement.startsWith('docker_') || /_(?:at|ns)$/.test(field))) return value
  return isRounded ? `${quoted(text)} has more digits than a reading can hold` : value
}

/** @returns the series, or what is wrong with it */
function seriesOf(text: string): Series | string {
  if (text.length > MAX_SERIES_CHARS)
    return `the measurement and its tags are longer than ${MAX_SERIES_CHARS} characters`
  const [name = '', ...written] = text.split(/(?<!\\),/)
  if (name === '') return NO_FIELDS
  const pairs = written.map((tag) => tag.split(/(?<!\\|[^\\]=)=/)).sort(([a], [b]) => (a! < b! ? -1 : 1))
  const bad = pairs.find((pair) => pair.length !== 2 || pair.includes(''))
  if (bad !== undefined) return `the tag ${quoted(bad.join('='))} is not written as name=value`
  const tags = new Map(pairs.map((pair) => pair.map((part) => part.replace(/\\([ ,=])/g, '$1')) as [string, string]))
  if (tags.size < pairs.length) return 'a tag occurs twice'
  return { measurement: unescaped(name), tags, key: [name, ...pairs.map((pair) => pair.join('='))].join(',') }
}

/** Reads to the end of the fields even if one is malformed, so that the rest of a text is never taken for a line. */
function readFields(
  text: string,
  from: number,
): { fields: Map<string, string>; end: number; problem?: string | undefined } {
  const fields = new Map<string, string>()
  let problem = from === text.length || text.charCodeAt(from) === LF ? NO_FIELDS : undefined
  for (let at = from; ; at++) {
    const nameEnd = find(text, at, SPACE, COMMA, EQUALS)
    const { end, hasEquals } = text.charCodeAt(nameEnd) === EQUALS ? scanValue(text, nameEnd + 1) : { end: nameEnd }
    if (end < 0) return { fields, end: text.length, problem: 'a quote is not closed' }
    const value = text.slice(nameEnd + 1, end).trimEnd()
    const isWhole = value.charCodeAt(0) === QUOTE ? value.endsWith('"') : /^[^"\\]+$/.test(value)
    if (nameEnd === at || !isWhole || hasEquals) problem ??= 'a field must be written as name=value or name="text"'
    fields.set(unescaped(text.slice(at, nameEnd)), value)
    if (text.charCodeAt((at = end)) !== COMMA) return { fields, end, problem }
  }
}

/** The end is -1 if a quote is still open at the end of the text. An equals sign outside quotes means that a comma is missing. */
function scanValue(text: string, from: number): { end: number; hasEquals?: boolean } {
  let [isQuoted, hasEquals] = [false, false]
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === BACKSLASH) at++
    else if (code === QUOTE) isQuoted = !isQuoted
    else if (isQuoted) continue
    else if (code === COMMA || code === SPACE || code === LF) return { end: at, hasEquals }
    else hasEquals ||= code === EQUALS
  }
  return { end: isQuoted ? -1 : text.length, hasEquals }
}

/** In a name, a backslash escapes a mark even if it follows another backslash. @returns the end of the name */
function find(text: string, from: number, mark: number, second = mark, third = mark): number {
  for (let at = from, backslashes = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === LF ? backslashes % 2 === 0 : backslashes === 0 && (code === mark || code === second || code === third))
      return at
    backslashes = code === BACKSLASH ? backslashes + 1 : 0
  }
  return text.length
}

function skipBlanks(text: string, from: number): number {
  let at = from
  while (BLANKS.includes(text.charCodeAt(at))) at++
  return at
}

function endOfLine(text: string, from: number): number {
  const end = text.indexOf('\n', from)
  return end < 0 ? text.length : end
}

function unescaped(name: string): string {
  return name.includes('\\') ? name.replace(/\\([ ,="])/g, '$1') : name
}

export function quoted(text: string, most = 40): string {
  return JSON.stringify(text.length > most ? `${text.slice(0, most)}…` : text)
}
