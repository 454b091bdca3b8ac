import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const DATABASE = new URL('../../../node/base/storage/database.ts', import.meta.url).href

/** Each step is announced on stderr, so that the trace shows which system calls belong to it. */
const WRITER = `
  import { writeSync } from 'node:fs'
  import { openDatabase } from '${DATABASE}'
  const database = await openDatabase(process.argv[1], { onFatal: () => process.exit(1) })
  const rows = database.sublevel('rows')
  const value = Uint8Array.of(1)
  const steps = {
    put: () => rows.put('a', value),
    batch: () => rows.batch([{ type: 'put', key: 'b', value }]),
    unsynced: () => rows.put('c', value, { sync: false }),
    end: () => undefined,
  }
  for (const [name, step] of Object.entries(steps)) {
    writeSync(2, 'STEP ' + name + ' ')
    await step()
  }
  await database.close()`

describe('a write to the database', () => {
  it('is synced by the operating system before it resolves, unless the caller declines', function () {
    if (spawnSync('strace', ['-o', '/dev/null', 'true']).status !== 0) {
      console.warn('      skipped: strace is needed to know what was synced')
      return this.skip()
    }
    const directory = mkdtempSync(join(tmpdir(), 'kairos-sync-'))
    try {
      const trace = join(directory, 'trace')
      const writer = [process.execPath, '--input-type=module', '-e', WRITER, join(directory, 'db')]
      const { status } = spawnSync('strace', ['-f', '-y', '-e', 'trace=write,fsync,fdatasync', '-o', trace, ...writer])
      expect(status).to.equal(0)
      const steps = readFileSync(trace, 'utf8').split('STEP ').slice(1, -1)
      const synced = steps.map((calls) => [calls.split(' ')[0], /f(data)?sync\(\d+<[^>]*\.log>/.test(calls)])
      expect(Object.fromEntries(synced)).to.deep.equal({ put: true, batch: true, unsynced: false })
    } finally {
      rmSync(directory, { recursive: true })
    }
  })
})
