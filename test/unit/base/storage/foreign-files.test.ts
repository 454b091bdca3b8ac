import { expect } from 'chai'
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { checkFiles } from '../../../../node/base/storage/check-files.ts'
import { openDatabase } from '../../../../node/base/storage/database.ts'
import { refused } from './refused.ts'

describe('a database with a file that is not its own', () => {
  let root: string
  beforeEach(async () => void (root = await mkdtemp(join(os.tmpdir(), 'kairos-db-'))))
  afterEach(() => rm(root, { recursive: true }))

  /** Opens a database once for each count, and writes that many rows. Two letters give files of the same sizes. */
  async function make(name: string, letter: string, counts: number[]): Promise<string> {
    for (const count of counts) {
      const database = await openDatabase(join(root, name), { onFatal: () => undefined })
      for (let at = 0; at < count; at++)
        await database.sublevel('s').put(letter + at, Buffer.from(letter), { sync: false })
      await database.close()
    }
    return join(root, name)
  }
  const crash = (directory: string) => rm(join(directory, 'FILES'))
  const filesOf = async (directory: string, kind: RegExp) => (await readdir(directory)).filter((one) => kind.test(one))

  async function expectRefusal(own: string, other: string, kind: RegExp): Promise<void> {
    const mixed = join(root, 'mixed')
    await rm(mixed, { recursive: true, force: true })
    await cp(own, mixed, { recursive: true })
    for (const name of await filesOf(other, kind)) await cp(join(other, name), join(mixed, name))
    const { code, message } = await refused(openDatabase(mixed, { onFatal: () => undefined }))
    expect(`${code} ${message}`, String(kind)).to.match(/^E_STORAGE_CORRUPT .* is not the file/)
  }

  it('refuses each kind of file of a database with the same history', async () => {
    const [own, twin] = [await make('own', 'a', [3, 3]), await make('twin', 'b', [3, 3])]
    for (const kind of [/\.log$/, /\.ldb$/, /^MANIFEST/, /\d/]) await expectRefusal(own, twin, kind)
  })

  it('refuses a later log whose writes seem to follow its own', async () => {
    await expectRefusal(await make('own', 'a', [3]), await make('other', 'b', [3, 3]), /\.log$/)
  })

  it('refuses all files of another database beside its own', async () => {
    await expectRefusal(await make('own', 'a', [3]), await make('other', 'b', [5, 5]), /\d|CURRENT/)
  })

  for (const [how, counts] of Object.entries({ 'after a gap': [9, 3], 'too early': [1, 9] }))
    it(`refuses a log that begins ${how}, also after a crash`, async () => {
      const [once, twice, other] = [
        await make('1', 'a', [3]),
        await make('2', 'a', [3, 1]),
        await make('3', 'b', counts),
      ]
      for (const own of [once, twice]) {
        await crash(own)
        await expectRefusal(own, other, /\.log$/)
      }
    })

  it('refuses a table of the same size after a crash', async () => {
    const [own, twin] = [await make('own', 'a', [3, 3]), await make('twin', 'b', [3, 3])]
    await crash(own)
    await expectRefusal(own, twin, /\.ldb$/)
  })

  it('opens with the list of an earlier stop, as after a crash', async () => {
    const own = await make('own', 'a', [3, 3])
    await cp(join(own, 'FILES'), join(root, 'earlier'))
    await make('own', 'a', [3, 3])
    expect(await readFile(join(own, 'FILES'))).not.to.deep.equal(await readFile(join(root, 'earlier')))
    await cp(join(root, 'earlier'), join(own, 'FILES'))
    expect(await checkFiles(own)).to.equal(13)
  })

  it('does not list the table of an unfinished compaction, whose number is used again', async () => {
    const [own, twin] = [await make('own', 'a', [0]), await make('twin', 'a', [0, 3, 3])]
    const database = await openDatabase(own, { onFatal: () => undefined })
    await database.sublevel('s').put('k', Buffer.from('v'))
    await writeFile(join(own, (await filesOf(twin, /\.ldb$/)).sort().at(-1)!), 'unfinished')
    await database.close()
    expect(await checkFiles(await make('own', 'a', [1]))).to.equal(3)
  })

  it('opens after a power cut that took the end of one log and spared the next', async () => {
    const [own, later] = [await make('own', 'a', [3]), await make('later', 'a', [5, 3])]
    await crash(own)
    for (const name of await filesOf(later, /\.log$/)) await cp(join(later, name), join(own, name))
    const uptime = mock.method(os, 'uptime', () => -1)
    syncBuiltinESMExports()
    try {
      expect(await checkFiles(own)).to.equal(9)
    } finally {
      uptime.mock.restore()
      syncBuiltinESMExports()
    }
  })
})
