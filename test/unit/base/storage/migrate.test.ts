import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { MIGRATIONS } from '../../../../node/app/start/migrations/table.ts'
import { beginTrial, endTrial } from '../../../../node/base/host/trial.ts'
import { openDatabase } from '../../../../node/base/storage/database.ts'
import { registerMigrations, type StoreName } from '../../../../node/base/storage/migrate.ts'

describe('a migration', () => {
  let directory: string
  beforeEach(async () => void (directory = await mkdtemp(join(tmpdir(), 'kairos-migrate-'))))
  afterEach(async () => {
    registerMigrations(MIGRATIONS)
    await endTrial()
    await rm(directory, { recursive: true })
  })

  /** Opens the database with a program that has these migrations. @returns those that it has loaded */
  async function open(numbers: number[], { failing = 0, store = 'node' as StoreName } = {}): Promise<number[]> {
    const loaded: number[] = []
    const load = (number: number) => async () => {
      loaded.push(number)
      return { migrate: async () => expect(number, 'the disk is full').not.to.equal(failing) as never }
    }
    registerMigrations(numbers.map((number) => ({ number, store, load: load(number) })))
    await (await openDatabase(directory, { migrations: 'node', onFatal: () => undefined })).close()
    return loaded
  }

  it('is loaded once, and neither for a new store nor for another one', async () => {
    expect(await open([1])).to.deep.equal([])
    expect(await open([2], { store: 'cell state' })).to.deep.equal([])
    expect(await open([1, 2, 3])).to.deep.equal([2, 3])
    expect(await open([1, 2])).to.deep.equal([])
    expect(await open([1, 2, 3])).to.deep.equal([])
  })

  it('fails the opening if it fails, and runs again', async () => {
    await open([])
    expect(await open([1, 2, 3], { failing: 2 }).catch(String)).to.include('the disk is full')
    expect(await open([1, 2, 3])).to.deep.equal([2, 3])
  })

  it('stays due during a trial, for the rows that the replaced release writes after a rollback', async () => {
    await open([])
    beginTrial({})
    expect([await open([1]), await open([1])]).to.deep.equal([[1], [1]])
    await endTrial()
    expect([await open([1]), await open([1])]).to.deep.equal([[1], []])
  })

  it('is in the table under the number of its file', async () => {
    const files = await readdir(new URL('../../../../node/app/start/migrations', import.meta.url))
    const numbered = files.filter((file) => file !== 'table.ts').sort()
    expect(MIGRATIONS.map(({ number }) => number)).to.deep.equal(numbered.map((file) => parseInt(file)))
    MIGRATIONS.forEach(({ load }, at) => expect(String(load)).to.include(numbered[at]))
  })
})
