import { CodedError } from '../../../../protocols/shared/errors.ts'
import { rowsOf, type Row } from '../../../base/text/csv.ts'
import { textOf } from '../../../base/text/decode.ts'

const DELIMITERS = [',', ';', '\t', '|']
const SAMPLE_ROWS = 30

export interface Table {
  header: string[]
  delimiter: string
  /** The rows below the header, without empty ones. */
  rows: Iterable<Row>
}

export const decodeText = (bytes: Uint8Array): string => textOf(bytes, 'the data', 'E_DATA_MALFORMED')

function sampleOf(text: string, delimiter: string): Row[] {
  const rows: Row[] = []
  try {
    for (const row of rowsOf(text, delimiter)) if (rows.push(row) === SAMPLE_ROWS) break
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
    Array.from(rowsOf(text, delimiter))
    throw new CodedError('E_DATA_MALFORMED', 'the file is empty', { hint: 'its first line must name the columns' })
  }
  const rows = rowsOf(text, delimiter).filter(({ line }) => line > header.line)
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
