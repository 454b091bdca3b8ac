import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Client } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { printable, table } from '../../base/cli/text.ts'
import type { Flags } from './cli.ts'
import { querySql, requireWhole, topicsIn, type SqlChoice } from './sql.ts'
import type { SqlValue } from './sql-process.ts'

interface Asked {
  statement: string | undefined
  params: SqlChoice & { all?: boolean | undefined; strict?: boolean | undefined }
  flags: Flags
  /** Says so if other cells do not answer a topic. */
  note(topic: string): Promise<void>
}

/** `kairos query sql` */
export async function printSql(io: Io, client: Client, { statement, params, flags, note }: Asked): Promise<void> {
  const { peer, peers, cell, role, label, all: _all, strict: _strict, ...others } = params
  const [foreign] = Object.entries({ ...others, sum: flags.sum }).find(([, value]) => value !== undefined) ?? []
  if (statement === undefined || foreign !== undefined)
    throw new CodedError(
      'E_USAGE',
      foreign ? `sql takes only the flags that choose nodes, and not ${foreign}` : 'sql needs a statement',
      {
        hint: kairos("query sql 'SELECT node, free FROM host'", ''),
      },
    )
  const limitMs = flags.computeFor && 1000 * flags.computeFor
  const noteAll = async () => io.flags.json || Promise.all(topicsIn(statement).map(note))
  const options = { peer, peers, cell, role, label, limitMs, signal: io.signal }
  const [answer] = await Promise.all([querySql(client, statement, options), noteAll()])
  const head = answer.columns.map((name) => printable(name).toUpperCase())
  await io.document(answer, () =>
    table(
      head,
      answer.rows.map((row) => row.map(cellOf)),
    ),
  )
  if (flags.partial === undefined && flags.watch === undefined)
    return requireWhole(answer, 'start those nodes or leave them out of the choice; --partial accepts this result')
  for (const { table: name, node, why } of answer.gaps)
    io.stderr.write(printable(`${name} lacks rows of ${node}: ${why}`) + '\n')
}

function cellOf(value: SqlValue): string {
  if (typeof value !== 'number') return value === null ? '-' : printable(value)
  return String(Number.isInteger(value) ? value : Number(value.toPrecision(13)))
}
