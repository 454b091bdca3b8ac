import { textIn } from '../../../../../../base/text/decode.ts'
import { ApiError } from '../../api.ts'
import { t } from '../../words.ts'

/** A day of heart beats has 2 MB. */
export const MAX_BYTES = 16_000_000
/** The plausible range of a recording's median interval, in ms. */
const [LEAST_MS, MAX_MS] = [250, 2500]
const INTERVAL = /\b(rr|r-r|nn|nni|ibi|intervals?)\b|^(rr|nn|ibi)/i
const EMPTY = /^(na|nan|null|-*|\?)$/i

interface Row {
  line: number
  cells: string[]
}

/**
 * The intervals between heart beats in a file as straps and programs write it: one a line, or a column of a table, in ms
 * or seconds; or the times of the beats.
 *
 * @returns ms; NaN where the file has none
 * @throws {ApiError} with the line where one is to blame
 */
export function intervalsOf(bytes: Uint8Array): number[] {
  if (bytes.length > MAX_BYTES)
    throw refuse(t('The file is larger than {0} MB, which is too large for a heartbeat recording.', MAX_BYTES / 1e6))
  const text = textIn(bytes)
  if (text === undefined) throw refuse(t('The file is not a text file.'))
  const rows = rowsOf(text)
  const from = rows.findIndex(({ cells }) => cells.some(isNumber))
  if (from < 0) throw refuse(t('The file holds no numbers.'))
  const names = rows[from - 1]?.cells ?? []
  const data = rows.slice(from)
  const columns = data[0]!.cells.map((_, column) => column).filter((column) => isNumber(data[0]!.cells[column]!))
  const named = columns.filter((column) => INTERVAL.test(names[column]?.trim() ?? ''))
  const found = (named.length === 1 ? named : columns).flatMap((column) => {
    const intervals = inMs(valuesOf(data, column, columns.length === 1 || named.length === 1))
    return intervals === undefined ? [] : [intervals]
  })
  if (found.length === 1) return found[0]!
  throw found.length === 0
    ? refuse(t('No column holds intervals between heart beats: most are between {0} and {1} ms.', LEAST_MS, MAX_MS))
    : refuse(
        t('Several columns could be the intervals between heart beats.'),
        t('Name the right column RR, or remove the others'),
      )
}

function refuse(message: string, hint = t('Export the RR intervals as CSV, one per line, in milliseconds')): ApiError {
  return new ApiError('E_INPUT_SYNTAX', message, hint)
}

function rowsOf(text: string): Row[] {
  const lines = text.split(/\r\n|\n|\r/)
  const filled = lines.flatMap((content, k) => (/^\s*(#|$)/.test(content) ? [] : [{ line: k + 1, content }]))
  const last = filled.at(-1)?.content ?? ''
  // A comma is a decimal mark if semicolons or tabs separate the columns, or if all values look like `0,812`.
  const separator = [';', '\t'].find((sign) => last.includes(sign)) ?? (/^\s*[0-2],\d+\s*$/.test(last) ? ';' : /,|\s+/)
  return filled.map(({ line, content }) => ({
    line,
    cells: content
      .trim()
      .split(separator)
      .map((cell) => {
        const bare = cell.trim().replace(/^"(.*)"$/, '$1')
        return typeof separator === 'string' ? bare.replace(/^(\d*),(\d+)$/, '$1.$2') : bare
      }),
  }))
}

const isNumber = (cell: string): boolean => cell !== '' && Number.isFinite(Number(cell))

/** @param isMeant - whether this column must hold the intervals, so that a cell that is not a number is an error */
function valuesOf(rows: readonly Row[], column: number, isMeant: boolean): number[] {
  return rows.map(({ line, cells }) => {
    const cell = cells[column] ?? ''
    if (isNumber(cell)) return Number(cell)
    if (isMeant && !EMPTY.test(cell))
      throw refuse(t('Line {0}: “{1}” is no number.', line, cell.slice(0, 40)), t('Correct the line or remove it'))
    return NaN
  })
}

/** @returns undefined if the values are neither intervals between heart beats nor times of beats */
function inMs(values: readonly number[]): number[] | undefined {
  const isRising = values.length > 2 && values.every((value, k) => k === 0 || value > values[k - 1]!)
  const intervals = isRising ? values.slice(1).map((value, k) => value - values[k]!) : values
  const known = intervals.filter((value) => !Number.isNaN(value)).toSorted((a, b) => a - b)
  const middle = known[known.length >> 1] ?? 0
  const scale = [1, 1000].find((scale) => middle * scale >= LEAST_MS && middle * scale <= MAX_MS)
  return scale === undefined ? undefined : intervals.map((value) => value * scale)
}
