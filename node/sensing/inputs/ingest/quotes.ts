import { closingQuote } from '../../../base/text/csv.ts'
import { MAX_IMPORTED_CHARS, MAX_LINE_CHARS } from './lines.ts'

/** A row of a file with the number of its first line; null for one that was too long. */
export interface Row {
  readonly line: number
  readonly text: string | null
}

const MAX_JOINED_LINES = 20
const MAX_IMPORTED_LINES = 1000

/**
 * Joins the lines of a quoted field that has line breaks. A quote that nobody closes within the limits spoils its own
 * line only.
 */
export class QuoteJoiner {
  readonly maxChars: number
  readonly #isImport: boolean
  #held: Row[] = []
  #chars = 0

  constructor(isImport = false) {
    this.#isImport = isImport
    this.maxChars = isImport ? MAX_IMPORTED_CHARS : MAX_LINE_CHARS
  }

  /** Whether no line is waiting for its continuation. */
  get isIdle(): boolean {
    return this.#held.length === 0
  }

  /** @returns the rows that are complete with this line */
  take(row: Row): Row[] {
    const { text } = row
    if (this.#held.length === 0) {
      if (
        text?.includes('"') !== true ||
        (this.#isImport ? /^\s*\{\s*"/ : /^\s*\{/).test(text) ||
        quotesOf(text) !== 'open'
      )
        return [row]
      this.#held = [row]
      this.#chars = text.length
      return []
    }
    this.#held.push(row)
    if (text === null || (!this.#isImport && text.startsWith('{'))) return this.#release()
    const maxLines = this.#isImport ? MAX_IMPORTED_LINES : MAX_JOINED_LINES
    if (this.#held.length > maxLines || (this.#chars += text.length + 1) > this.maxChars) return this.#release()
    const quotes = quotesOf(`"${text}`)
    if (quotes === 'open') return []
    if (quotes === 'broken') return this.#release()
    const held = this.#held.splice(0)
    return [{ line: held[0]!.line, text: held.map((one) => one.text).join('\n') }]
  }

  end(): Row[] {
    const rows: Row[] = []
    while (this.#held.length > 0) rows.push(...this.#release())
    return rows
  }

  #release(): Row[] {
    const [first, ...others] = this.#held
    this.#held = []
    return [first!, ...others.flatMap((row) => this.take(row))]
  }
}

/**
 * How the quoted fields of a row end, whatever separates them: `open` when one has no closing quote, `broken` when
 * something else than a separator follows one.
 */
function quotesOf(text: string): 'closed' | 'open' | 'broken' {
  for (let at = text.indexOf('"'); at >= 0; at = text.indexOf('"', at + 1)) {
    if (!isEdge(text.slice(0, at).trimEnd().at(-1))) continue
    at = closingQuote(text, at)
    if (at < 0) return 'open'
    if (!isEdge(/[^ ]/.exec(text.slice(at + 1))?.[0])) return 'broken'
  }
  return 'closed'
}

/** Whether a field may begin after this character, or end before it. */
function isEdge(character: string | undefined): boolean {
  return character === undefined || ',;\t|'.includes(character)
}
