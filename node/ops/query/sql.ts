// Treats each topic as a table of the rows of all nodes. The asking program computes, so no node runs anybody's statement.
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf, orUndefined } from '../../../protocols/shared/errors.ts'
import type { Client } from '../../base/cli/client.ts'
import { printable, someOf } from '../../base/cli/text.ts'
import { declaredTable } from '../../base/host/catalog.ts'
import type { GivenParams } from '../../base/http/route.ts'
import { cursorIn, fieldsOf, type Field } from './fields.ts'
import { queryMesh, type QueryRow } from './routes.ts'
import { startComputing, type SqlValue } from './sql-process.ts'

const MAX_STATEMENT_CHARS = 65_536
const MAX_ROWS = 1_000_000
const MAX_CHARS = 256 * 1_048_576
const USUAL_LIMIT_MS = 10_000

export type SqlChoice = Pick<GivenParams<typeof queryMesh>, 'peer' | 'peers' | 'cell' | 'role' | 'label'>

/** A node whose rows a table lacks, or has only in part. */
export interface SqlGap {
  table: string
  node: string
  why: string
}

export interface SqlAnswer {
  columns: string[]
  rows: SqlValue[][]
  /** The result is whole only if this is empty. */
  gaps: SqlGap[]
}

interface Table {
  name: string
  topic: string
  fields: Field[]
}

const sqlName = (name: string): string => name.replaceAll('-', '_')
const columnsOf = ({ fields }: Table): string[] => [...fields.map(({ name }) => sqlName(name)), 'node_id']
const definitionOf = (table: Table): string =>
  `CREATE TABLE "${table.name}" (${columnsOf(table).map((name) => `"${name}"`)});`

/** The topic `block` is no table, because it needs a CID. */
function listTables(): Table[] {
  const topics = Object.keys(declaredTable('queries')).filter((topic) => topic !== 'block')
  return topics.map((topic) => ({ name: sqlName(topic), topic, fields: fieldsOf(topic) }))
}

/** Returns the topics that a statement reads. @throws {CodedError} E_INVALID_INPUT, before any node is asked */
export function topicsIn(statement: string): string[] {
  const { DatabaseSync, constants } = process.getBuiltinModule('node:sqlite')
  const { SQLITE_OK, SQLITE_DENY, SQLITE_READ, SQLITE_SELECT, SQLITE_FUNCTION, SQLITE_RECURSIVE } = constants
  const tables = listTables()
  using database = new DatabaseSync(':memory:', { limits: { sqlLength: MAX_STATEMENT_CHARS } })
  database.exec(tables.map(definitionOf).join(''))
  let isOther = false
  database.setAuthorizer((action) => {
    isOther ||= ![SQLITE_READ, SQLITE_SELECT, SQLITE_FUNCTION, SQLITE_RECURSIVE].includes(action)
    return isOther ? SQLITE_DENY : SQLITE_OK
  })
  const hint = `give one SELECT; ${kairos('query --help')} has examples`
  let first: string
  try {
    const prepared = database.prepare(statement)
    first = prepared.columns().length === 0 ? '' : prepared.sourceSQL
  } catch (cause) {
    if (isOther) throw new CodedError('E_INVALID_INPUT', 'a query can only read', { hint, cause })
    throw new CodedError('E_INVALID_INPUT', `SQLite refuses the statement: ${printable(messageOf(cause))}`, {
      hint: describeTables(tables, statement),
      cause,
    })
  }
  // SQLite would ignore a second statement without a word.
  if (first === '' || !/^(\s|;|--.*|\/\*[^]*?\*\/)*$/.test(statement.slice(first.length)))
    throw new CodedError('E_INVALID_INPUT', 'the text is not exactly one SELECT', { hint })
  database.setAuthorizer(null)
  // The authorizer does not hear of a table that is only joined, so a table counts if the statement fails without it.
  const isNeeded = (table: Table): boolean => {
    database.exec(`DROP TABLE "${table.name}"`)
    const prepared = orUndefined(() => database.prepare(statement))
    database.exec(definitionOf(table))
    return prepared === undefined
  }
  return namedIn(statement, tables)
    .filter(isNeeded)
    .map(({ topic }) => topic)
}

function namedIn(statement: string, tables: readonly Table[]): Table[] {
  const words = new Set(statement.toLowerCase().match(/\w+/g))
  return tables.filter(({ name }) => words.has(name))
}

function describeTables(tables: readonly Table[], statement: string): string {
  const columns = namedIn(statement, tables).map((table) => `${table.name} has ${columnsOf(table).join(', ')}`)
  const all = `the tables are ${tables.map(({ name }) => name).join(', ')}`
  return [...columns, all, 'write a column such as "check" in double quotes, and text in single ones'].join('; ')
}

/** Asks the topics that a statement names, all at once, and computes its result. */
export async function querySql(
  client: Pick<Client, 'rows'>,
  statement: string,
  { limitMs = USUAL_LIMIT_MS, signal, ...choice }: SqlChoice & { limitMs?: number | undefined; signal: AbortSignal },
): Promise<SqlAnswer> {
  // The process starts while the statement is checked and the nodes answer.
  using computing = startComputing(limitMs, signal)
  const topics = topicsIn(statement)
  const tables = listTables().filter(({ topic }) => topics.includes(topic))
  const [gaps, room] = [[] as SqlGap[], { rows: MAX_ROWS, chars: MAX_CHARS }]
  async function fill(table: Table) {
    const { cursor, maxRows } = declaredTable('queries')[table.topic]!
    const params = { what: table.topic, all: choice.peer === undefined, ...choice, ...(cursor && { allRows: true }) }
    const [rows, counts] = [[] as SqlValue[][], new Map<string, number>()]
    for await (const row of client.rows(queryMesh, params)) {
      const count = counts.set(row.peerId, (counts.get(row.peerId) ?? 0) + 1).get(row.peerId)
      const isCut = cursorIn(row.data) !== undefined
      const why = row.error?.message ?? (isCut || (!cursor && count === maxRows) ? 'its answer is cut' : undefined)
      if (why !== undefined) gaps.push({ table: table.name, node: row.name || row.peerId, why })
      if (row.data === undefined || isCut) continue
      rows.push([...table.fields.map((field) => valueOf(field, row)), row.peerId])
      if (--room.rows < 0 || (room.chars -= `${rows.at(-1)}`.length) < 0)
        throw new CodedError('E_QUERY_TOO_LONG', `the table ${table.name} is too large after ${rows.length} rows`, {
          hint: 'choose fewer nodes',
        })
    }
    return { name: table.name, definition: definitionOf(table), rows }
  }
  return { ...(await computing.run(statement, await Promise.all(tables.map(fill)))), gaps }
}

/** A moment is a number of seconds since 1970, as SQLite's `unixepoch()` gives it. */
function valueOf(field: Field, row: QueryRow): SqlValue {
  const value = field.exactValue(row)
  if (typeof value === 'boolean') return Number(value)
  return field.kind === 'time' && typeof value === 'string' ? Date.parse(value) / 1000 || null : value
}

/** @throws {CodedError} E_QUERY_INCOMPLETE, which names the nodes */
export function requireWhole({ gaps }: SqlAnswer, hint: string): void {
  if (gaps.length === 0) return
  const nodes = someOf([...new Set(gaps.map(({ node }) => node))])
  const [{ table, why }] = gaps as [SqlGap]
  throw new CodedError('E_QUERY_INCOMPLETE', printable(`the result lacks rows of ${nodes} (${table}: ${why})`), {
    hint,
  })
}
