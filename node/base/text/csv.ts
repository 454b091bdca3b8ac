// The one reader of CSV. docs/internals/dependencies.md says why it is not a library.
import { CodedError } from '../../../protocols/shared/errors.ts'

export const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i

/** `stray` is the text between the closing quote and the end of the field. */
type Field = { value: string; stray: string; end: number }

/** Returns the position of the quote that closes the one at `open`, or -1. */
export function closingQuote(text: string, open: number): number {
  let at = text.indexOf('"', open + 1)
  while (at >= 0 && text[at + 1] === '"') at = text.indexOf('"', at + 2)
  return at
}

/**
 * Reads the CSV field that starts at `from`, which may be quoted as in RFC 4180.
 *
 * @param ends - the characters that end a field outside quotes
 * @param opening - matches the start of a quoted field
 * @returns undefined if a quote is never closed
 */
function fieldAt(text: string, from: number, ends: string, opening = /^\s*"/): Field | undefined {
  const endFrom = (at: number): number => {
    while (at < text.length && !ends.includes(text[at]!)) at += 1
    return at
  }
  const plain = text.slice(from, endFrom(from))
  if (!opening.test(plain)) return { value: plain, stray: '', end: from + plain.length }
  const open = from + plain.indexOf('"')
  const close = closingQuote(text, open)
  if (close < 0) return undefined
  const end = endFrom(close + 1)
  return { value: text.slice(open + 1, close).replaceAll('""', '"'), stray: text.slice(close + 1, end), end }
}

export type Separator = ',' | ';' | '\t' | '|' | ' '

/**
 * Fields of a row, quoted as in RFC 4180. The separator ' ' stands for any white space.
 *
 * @returns undefined when a quote is not closed, or closed in the middle of a field
 */
export function fieldsOf(text: string, separator: Separator): string[] | undefined {
  if (separator === ' ') return spacedFields(text)
  if (!text.includes('"')) return text.split(separator)
  const fields: string[] = []
  for (let at = 0; at <= text.length;) {
    const field = fieldAt(text, at, separator, /^ *"/)
    if (field === undefined || /[^ ]/.test(field.stray)) return undefined
    fields.push(field.value)
    at = field.end + 1
  }
  return fields
}

function spacedFields(text: string): string[] {
  const fields = text.trim().match(/"[^"]*"|\S+/g) ?? ['']
  return fields.map((field) => /^"(.*)"$/s.exec(field)?.[1] ?? field)
}

export interface Row {
  line: number
  cells: string[]
}

/** Reads a whole text, and leaves out its empty rows. @throws {CodedError} E_DATA_MALFORMED */
export function* rowsOf(text: string, delimiter: string): Generator<Row> {
  for (let at = 0, line = 1; at < text.length; line++) {
    const row: Row = { line, cells: [] }
    do {
      const field = fieldAt(text, at, `${delimiter}\r\n`)
      if (field === undefined)
        throw new CodedError('E_DATA_MALFORMED', `line ${line}: a quotation mark is never closed`)
      line += field.value.match(/\r\n|\r|\n/g)?.length ?? 0
      row.cells.push((field.value + field.stray).trim())
      at = field.end
    } while (text[at++] === delimiter)
    if (text[at - 1] === '\r' && text[at] === '\n') at++
    if (row.cells.some((cell) => cell !== '' && cell !== '\x1a')) yield row
  }
}
