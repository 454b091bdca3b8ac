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
  top?: number | undefined
  withTime?: boolean | undefined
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
export function present(topic: string, how: Presentation, ask: () => Rows, now: () => number): Rows {
  const { sort, top, columns, asText, strict, withTime } = how
  if (top !== undefined && sort === undefined)
    throw new CodedError('E_INVALID_INPUT', 'the first rows depend on an order', {
      hint: 'add --sort, as in --sort -disk',
    })
  const arriving = (): Rows => (withTime === true ? timed(ask(), now) : ask())
  const order = sort && parseOrder(topic, sort.flatMap(listed))
  const usual = asText === true ? fieldsOf(topic).filter(({ isUsual }) => isUsual) : undefined
  const fields = columns?.flatMap(listed).map((name) => fieldNamed(topic, name)) ?? usual
  async function* rows(): AsyncGenerator<QueryRow> {
    const failed = new Map<string, string>()
    for await (const row of order === undefined ? arriving() : sorted(arriving(), order, top)) {
      if (row.error !== undefined) failed.set(row.peerId, row.name || row.peerId)
      if (fields === undefined || !isData(row)) yield row
      else if (asText) yield { ...row, data: Object.fromEntries(fields.map(({ name, text }) => [name, text(row)])) }
      else
        yield {
          ...row,
          data:
            pruned(
              row.data,
              fields.flatMap((field) => field.paths(row)),
            ) ?? {},
        }
    }
    if (strict !== true || failed.size === 0) return
    const message = `${counted(failed.size, 'node')} gave no answer: ${printable(someOf([...failed.values()]))}`
    throw new CodedError('E_QUERY_INCOMPLETE', message, { hint: 'the row of each node has its error' })
  }
  return rows()
}

async function* timed(rows: Rows, now: () => number): AsyncGenerator<QueryRow> {
  for await (const row of rows) yield { ...row, time: new Date(now()).toISOString() }
}

/** Returns what lies at these paths of a document, in the same places. */
function pruned(value: unknown, paths: readonly (readonly string[])[]): unknown {
  if (typeof value !== 'object' || value === null || paths.some((path) => path.length === 0)) return value
  const kept = Object.entries(value).flatMap(([key, inner]) => {
    const below = paths.flatMap(([first, ...rest]) => (first === key ? [rest] : []))
    return below.length === 0 ? [] : [[key, pruned(inner, below)] as const]
  })
  return Array.isArray(value) ? Object.assign([], Object.fromEntries(kept)) : Object.fromEntries(kept)
}

function listed(text: string): string[] {
  return text.split(',').map((name) => name.trim())
}

function isData({ data }: QueryRow): boolean {
  return data !== undefined && cursorIn(data) === undefined
}

/** Errors and cursors follow the sorted rows. */
async function* sorted(
  source: Rows,
  order: (a: QueryRow, b: QueryRow) => number,
  top = Infinity,
): AsyncGenerator<QueryRow> {
  const [rows, others] = [[] as QueryRow[], [] as QueryRow[]]
  const sizeOf = (some: readonly QueryRow[]): number => JSON.stringify(some).length
  let chars = 0
  for await (const row of source) {
    chars += sizeOf([row])
    if ((isData(row) ? rows : others).push(row) > 2 * top) chars -= sizeOf(rows.sort(order).splice(top))
    if (rows.length + others.length > MAX_SORTED_ROWS || chars > MAX_SORTED_CHARS)
      throw new CodedError('E_QUERY_TOO_LONG', `the answers are too long to sort after ${rows.length} rows`, {
        hint: 'choose fewer nodes or add a condition',
      })
  }
  yield* rows.sort(order).slice(0, top)
  yield* others
}
