// Nothing can interrupt `node:sqlite` within a process, so a statement runs in one of its own.
import { spawn } from 'node:child_process'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { printable } from '../../base/cli/text.ts'

export type SqlValue = string | number | null

interface Result {
  columns: string[]
  rows: SqlValue[][]
}

interface Computing extends Disposable {
  run(statement: string, tables: { name: string; definition: string; rows: SqlValue[][] }[]): Promise<Result>
}

const MAX_RESULT_ROWS = 100_000
const MAX_PROCESS_BYTES = 2 * 1024 ** 3

/** A thread ends the process at its limits, so that these also hold if the asking program has been killed. */
const WATCH = `const end = performance.now() + require('node:worker_threads').workerData
setInterval(() => (performance.now() > end || process.memoryUsage.rss() > ${MAX_PROCESS_BYTES}) && process.kill(process.pid, 'SIGKILL'), 20)`

const PROGRAM = `const database = new (require('node:sqlite').DatabaseSync)(':memory:')
const answer = (value) => process.stdout.write(JSON.stringify(value) + '\\n', () => process.exit())
const plain = (value) => (typeof value === 'bigint' ? (Number.isSafeInteger(Number(value)) ? Number(value) : String(value)) : value instanceof Uint8Array ? value.toHex() : value)
require('node:stream/consumers').json(process.stdin).then(({ statement, tables, limitMs }) => {
  database.exec('PRAGMA temp_store = MEMORY; BEGIN')
  for (const { name, definition, rows } of tables) {
    database.exec(definition)
    const insert = rows[0] && database.prepare(\`INSERT INTO "\${name}" VALUES (\${rows[0].map(() => '?')})\`)
    for (const row of rows) insert.run(...row)
  }
  database.exec('COMMIT; PRAGMA query_only = ON')
  new (require('node:worker_threads').Worker)(${JSON.stringify(WATCH)}, { eval: true, workerData: limitMs })
  const prepared = database.prepare(statement, { returnArrays: true, readBigInts: true })
  const rows = prepared.iterate().take(${MAX_RESULT_ROWS} + 1).map((row) => row.map(plain)).toArray()
  answer({ columns: prepared.columns().map(({ name }) => name), rows })
}).catch(({ message }) => answer({ message }))`

export function startComputing(limitMs: number, signal: AbortSignal): Computing {
  const child = spawn(process.execPath, ['--input-type=commonjs', '--no-warnings', '--eval', PROGRAM], {
    // The program of the desktop application acts as Node only with this variable.
    env: { ELECTRON_RUN_AS_NODE: '1' },
    stdio: ['pipe', 'pipe', 'ignore'],
    killSignal: 'SIGKILL',
    signal,
  })
  let failure: Error | undefined
  child.on('error', (error) => (failure = error)).stdin.on('error', () => undefined)
  return {
    [Symbol.dispose]: () => void child.kill('SIGKILL'),
    async run(statement, tables) {
      child.stdin.end(JSON.stringify({ statement, tables, limitMs }))
      let output = ''
      // The process takes longer to end than a small statement takes, so the end of the line is enough.
      for await (const chunk of child.stdout.setEncoding('utf8')) {
        output += chunk
        if (chunk.endsWith('\n')) break
      }
      signal.throwIfAborted()
      if (failure !== undefined) throw failure
      if (!output.endsWith('\n'))
        throw new CodedError('E_TIMEOUT', `the statement took more than ${limitMs / 1000} s, or more than 2 GiB`, {
          hint: 'join the tables on node_id, end a recursion with LIMIT, or raise the limit on time',
        })
      const result = JSON.parse(output) as Result | { message: string }
      if ('message' in result)
        throw new CodedError('E_INVALID_INPUT', `the statement has failed: ${printable(result.message)}`)
      if (result.rows.length <= MAX_RESULT_ROWS) return result
      throw new CodedError('E_QUERY_TOO_LONG', `the result has more than ${MAX_RESULT_ROWS} rows`, {
        hint: 'add LIMIT',
      })
    },
  }
}
