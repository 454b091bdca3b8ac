import { CodedError } from '../../../protocols/shared/errors.ts'
import { counted, printable, someOf } from '../../base/cli/text.ts'
import { parseOrder } from './conditions.ts'
import { cursorIn, fieldNamed, fieldsOf } from './fields.ts'
import type { QueryRow } from './routes.ts'

/** Sorting holds all rows in memory, and peers choose how long their rows are. */
const MAX_SORTED_ROWS = 100_000
const MAX_SORTED_CHARS = 64 * 1024 * 1024

interface Presentation {
  sort?: readonly string[] | undefined
  columns?: readonly string[] | undefined
  asText?: boolean | undefined
  strict?: boolean | undefined
}

type Rows = AsyncIterable<QueryRow>

/**
 * Sorts the rows and keeps the chosen fields. With `strict`, it fails after the last row if a node gave no answer.
 *
 * @throws {CodedError} E_INVALID_INPUT for an unknown field, before any node is asked
 */
export function present(topic: string, { sort, columns, asText, strict }: Presentation, ask: () => Rows): Rows {
  const order = sort && parseOrder(topic, sort.flatMap(listed))
  const usual = asText === true ? fieldsOf(topic).filter(({ isUsual }) => isUsual) : undefined
  const fields = columns?.flatMap(listed).map((name) => fieldNamed(topic, name)) ?? usual
  async function* rows(): AsyncGenerator<QueryRow> {
    const failed = new Map<string, string>()
    for await (const row of order === undefined ? ask() : sorted(ask(), order)) {
      if (row.error !== undefined) failed.set(row.peerId, row.name || row.peerId)
      const entries = isData(row) && fields?.map((field) => [field.name, field[asText ? 'text' : 'value'](row)])
      yield entries ? { ...row, data: Object.fromEntries(entries) } : row
    }
    if (strict !== true || failed.size === 0) return
    const message = `${counted(failed.size, 'node')} gave no answer: ${printable(someOf([...failed.values()]))}`
    throw new CodedError('E_QUERY_INCOMPLETE', message, { hint: 'the row of each node has its error' })
  }
  return rows()
}

function listed(text: string): string[] {
  return text.split(',').map((name) => name.trim())
}

function isData({ data }: QueryRow): boolean {
  return data !== undefined && cursorIn(data) === undefined
}

/** Errors and cursors follow the sorted rows. */
async function* sorted(source: Rows, order: (a: QueryRow, b: QueryRow) => number): AsyncGenerator<QueryRow> {
  const rows: QueryRow[] = []
  let chars = 0
  for await (const row of source) {
    chars += JSON.stringify(row).length
    if (rows.push(row) > MAX_SORTED_ROWS || chars > MAX_SORTED_CHARS)
      throw new CodedError('E_QUERY_TOO_LONG', `the answers are too long to sort after ${rows.length} rows`, {
        hint: 'choose fewer nodes or add a condition',
      })
  }
  yield* rows.filter(isData).sort(order)
  yield* rows.filter((row) => !isData(row))
}
