import { CodedError } from '../../../protocols/shared/errors.ts'
import { fieldAt } from '../../base/storage/csv.ts'

const DELIMITERS = [',', ';', '\t', '|']
const SAMPLE_ROWS = 30
const LINE_END = /\r\n|\r|\n/g

export interface Row {
  line: number
  cells: string[]
}

export interface Table {
  header: string[]
  delimiter: string
  /** The rows below the header, without empty ones. */
  rows: Iterable<Row>
}

/** Decodes UTF-8, UTF-16 with a byte order mark, or else Windows-1252, which is what spreadsheets save. */
export function decodeText(bytes: Uint8Array): string {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder('utf-16le').decode(bytes)
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder('utf-16be').decode(bytes)
  if (bytes.includes(0))
    throw new CodedError('E_DATA_MALFORMED', 'the file is not text', { hint: 'save it as CSV in UTF-8' })
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    return new TextDecoder('windows-1252').decode(bytes)
  }
}

function* split(text: string, delimiter: string): Generator<Row> {
  for (let at = 0, line = 1; at < text.length; line++) {
    const row: Row = { line, cells: [] }
    do {
      const field = fieldAt(text, at, `${delimiter}\r\n`)
      if (field === undefined)
        throw new CodedError('E_DATA_MALFORMED', `line ${line}: a quotation mark is never closed`)
      line += field.value.match(LINE_END)?.length ?? 0
      row.cells.push((field.value + field.stray).trim())
      at = field.end
    } while (text[at++] === delimiter)
    if (text[at - 1] === '\r' && text[at] === '\n') at++
    if (row.cells.some((cell) => cell !== '' && cell !== '\x1a')) yield row
  }
}

function sampleOf(text: string, delimiter: string): Row[] {
  const rows: Row[] = []
  try {
    for (const row of split(text, delimiter)) if (rows.push(row) === SAMPLE_ROWS) break
  } catch {
    // The fault is reported when the rows are read with the right delimiter.
  }
  return rows
}

const filled = ({ cells }: Row): number => cells.findLastIndex((cell) => cell !== '') + 1

/** The header is the first row that is more than half as wide as most rows. Titles and notes may stand above it. */
function layoutOf(text: string, delimiter: string) {
  const sample = sampleOf(text, delimiter)
  const usual = sample.map(filled).sort((a, b) => a - b)[sample.length >> 1] ?? 0
  const isNote = ({ cells: [first = ''] }: Row): boolean => /^(# |sep=)/.test(first)
  const header = sample.find((row) => 2 * filled(row) > usual && !isNote(row))
  const width = header === undefined ? 0 : filled(header)
  const score = width < 2 ? 0 : sample.filter((row) => filled(row) === width).length * width
  return { delimiter, header, width, score }
}

/** Reads CSV with a header row. The delimiter is the one under which the first rows agree best with the header. */
export function readTable(text: string): Table {
  const [best] = DELIMITERS.map((one) => layoutOf(text, one)).sort((a, b) => b.score - a.score)
  const { delimiter, header, width } = best!
  if (header === undefined) {
    Array.from(split(text, delimiter))
    throw new CodedError('E_DATA_MALFORMED', 'the file is empty', { hint: 'its first line must name the columns' })
  }
  const rows = split(text, delimiter).filter(({ line }) => line > header.line)
  return { header: header.cells.slice(0, width), delimiter, rows }
}

/** Collects faults by line. It never quotes a value, because the message may be shown to callers that may not see rows. */
export class Faults {
  readonly #first: string[] = []
  #count = 0

  add(line: number, text: string): void {
    if (this.#count++ < 10) this.#first.push(`line ${line}: ${text}`)
  }

  /** Reports a row that has too few or too many fields. */
  hasWrongWidth({ line, cells }: Row, { length }: readonly string[]): boolean {
    const isWrong = cells.length < length || cells.slice(length).some((cell) => cell !== '')
    if (isWrong) this.add(line, `${cells.length} fields where the header has ${length}`)
    return isWrong
  }

  throwIfAny(): void {
    if (this.#count === 0) return
    const more = this.#count > this.#first.length ? `; and ${this.#count - this.#first.length} more` : ''
    throw new CodedError('E_DATA_MALFORMED', `${this.#first.join('; ')}${more}`, {
      hint: 'correct or remove these rows; nothing has left this node',
    })
  }
}
