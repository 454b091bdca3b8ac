import { execFileSync, spawnSync } from 'node:child_process'
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { encode } from '@ipld/dag-cbor'
import { expect } from 'chai'
import { entries, fromSorted, initialState, root, set, type Tree } from '../../../consensus/cell-state/index.ts'
import { openDatabase, type Database } from '../../../node/base/storage/database.ts'
import type { StoreName } from '../../../node/base/storage/migrate.ts'
import '../../../node/features.ts'
import { openStoredState } from '../../../node/mesh/cell/index.ts'
import { STATE_DATABASE, StateStore } from '../../../node/mesh/cell/state/state-store.ts'
import { Checkout } from '../../helpers/checkout.ts'
import { LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { LAST_RELEASE, storeOf } from '../../helpers/releases.ts'

const KILLED = fileURLToPath(new URL('../../helpers/storage/killed-migration.ts', import.meta.url))
const INCARNATION = new Uint8Array(16).fill(7)
const onFatal = () => undefined
const readRoot = (tree: Tree) => `${root(fromSorted(entries(tree)))}`

function treeOf(count: number): Tree {
  let tree = initialState().tree
  for (let at = 0; at < count; at++) tree = set(tree, `key-${at}`, Buffer.alloc(1100, `${at}`))
  return tree
}

async function using<T>(directory: string, options: object, use: (database: Database) => Promise<T>): Promise<T> {
  const database = await openDatabase(directory, { ...options, onFatal })
  return use(database).finally(() => database.close())
}

const keysOf = (database: Database, prefix: string) =>
  Array.fromAsync(database.rows(prefix), ([key]) => Buffer.from(key).toString('latin1'))

describe('the migrations', () => {
  let home: string
  beforeEach(async () => void (home = await mkdtemp(join(tmpdir(), 'kairos-migrations-'))))
  afterEach(() => rm(home, { recursive: true }))

  /** Kills the migration of a copy after each of its writes in turn, and checks the copy. @returns the number of kills */
  async function killEverywhere(name: string, store: StoreName, check: (copy: string) => Promise<void>) {
    for (let writes = 1; ; writes++) {
      const copy = join(home, `killed-${writes}`, name)
      await cp(join(home, name), copy, { recursive: true })
      const { status, stderr } = spawnSync(process.execPath, [KILLED, copy, store, `${writes}`], { encoding: 'utf8' })
      expect(stderr).to.equal('')
      await check(copy)
      if (status === 0) return writes - 1
    }
  }

  const plantState = (tree: Tree, batches = 1) =>
    using(join(home, 'state'), {}, async (database) => {
      const one = Buffer.from('0000000000000001', 'hex')
      const stamp = { version: 1, incarnation: INCARNATION, generation: 'a', sequence: batches, since: 0, applied: 7 }
      const rows = [...entries(tree)].map(([key, value]) => ({ type: 'put' as const, key, value }))
      await database.sublevel('cell-state-a').batch(rows)
      await database.sublevel('cell-state-slots').put(one, one)
      await database.sublevel('cell-state').put('stamp', encode(stamp))
    })

  const expectState = (directory: string, tree: Tree) =>
    using(directory, STATE_DATABASE, async (database) => {
      const store = await StateStore.open({ database, directory, onFatal }, new Uint8Array(16))
      expect([store.applied, readRoot(store.tree!)]).to.deep.equal([7, readRoot(tree)])
      expect([...store.incarnation]).to.deep.equal([...INCARNATION])
      expect(await keysOf(database, 'cell-state')).to.deep.equal([])
    })

  it('convert the rows of a cell’s state, and a kill after any write loses nothing', async () => {
    const tree = treeOf(2100)
    await plantState(tree)
    expect(await killEverywhere('state', 'cell state', (copy) => expectState(copy, tree))).to.be.above(5)
  })

  it('prefer those rows to a tree, which is older if the node was taken back for a while', async () => {
    const directory = join(home, 'state')
    await using(directory, {}, async (database) => {
      const store = await StateStore.open({ database, directory, onFatal }, new Uint8Array(16))
      await store.save(treeOf(10), 1)
      await store.close()
    })
    await plantState(treeOf(50))
    await expectState(directory, treeOf(50))
  })

  it('run when a verb reads the state of a stopped node', async () => {
    await plantState(treeOf(50))
    const stored = (await openStoredState(home))!
    expect(readRoot(stored.tree)).to.equal(readRoot(treeOf(50)))
    await stored.close()
  })

  it('take those rows for damaged if one of their batches is lost, and keep them', async () => {
    await plantState(treeOf(50), 2)
    const error = await using(join(home, 'state'), STATE_DATABASE, async () => undefined).catch((thrown) => thrown)
    expect([error.code, error.message]).to.deep.equal([
      'E_STORAGE_CORRUPT',
      'the stored state of the cell is damaged: 1 of its batches are lost',
    ])
    expect(await using(join(home, 'state'), {}, (database) => keysOf(database, 'cell-state-a'))).not.to.be.empty
  })

  it('drop the old position of the pin index and count the reports, whenever they are killed', async () => {
    await using(join(home, 'db'), {}, async (database) => {
      for (const key of ['\0at', '\0looked', '\0position', 'pin'])
        await database.sublevel('pin-catalog').put(key, Uint8Array.of(1))
      for (const size of [100, 23])
        await database.sublevel('feature-summarised-reports').put(Buffer.alloc(8, size), new Uint8Array(size))
    })
    const kills = await killEverywhere('db', 'node', (copy) =>
      using(copy, { migrations: 'node' }, async (database) => {
        expect(await keysOf(database, 'pin-catalog')).to.deep.equal(['!pin-catalog!pin'])
        const total = await database.sublevel('feature-summarised-reports').get(Uint8Array.of(0xff))
        expect(Buffer.from(total!).toString()).to.equal('123')
      }),
    )
    expect(kills).to.be.above(3)
  })
})

describe('a migrated store', () => {
  let stage: Stage
  before(async () => void (stage = await Stage.open()))
  after(() => stage.close())

  it('opens in the last release, as after a rollback, and keeps what that writes', async function () {
    this.timeout(3 * LONGEST_START_MS)
    const checkout = await Checkout.of(LAST_RELEASE)
    if (checkout === undefined) return this.skip()
    const old = { bin: checkout.bin }
    execFileSync('tar', ['xzf', storeOf('6a3f853'), '-C', stage.path()])
    const [db, state] = [stage.path('one', 'db'), stage.path('one', 'cell', 'state')]
    expect(await using(state, {}, (database) => keysOf(database, 'cell-state'))).not.to.be.empty
    await using(db, { migrations: 'node' }, async () => undefined)
    expect(await using(state, STATE_DATABASE, (database) => keysOf(database, 'cell-state'))).to.be.empty
    const running = await stage.runApart('one', [], old)
    await stage.did('one', ['add', '-', '--pin', '--name', 'later', '--wait'], { ...old, input: 'later' })
    await running.stop()
    await stage.run('one')
    const { pins } = await stage.json('one', ['pin', 'ls'])
    expect(pins.map(({ name }) => name)).to.have.members(['hello', 'album', 'later'])
  })
})
