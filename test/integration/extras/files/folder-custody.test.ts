import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { Operators } from '../../../helpers/chain/operators.ts'
import { largeBlocksOf, rot, rotAt } from '../../../helpers/content/rot.ts'
import { eventually } from '../../../helpers/processes.ts'
import { needs } from '../../../helpers/systems.ts'

// The home cell is desk, laptop is a light node of it, and friend is another operator. Desk and laptop sync.
describe('the last good copy of a file in a folder', function () {
  this.timeout(240_000)
  let mesh: Operators
  let restores = 0
  const path = (...names: string[]) => mesh.stage.path(...names)
  const at = (device: string, name: string) => path(`${device}-files`, name)
  const run = (node: string, line: string, ...more: string[]) => mesh.stage.kairos(node, [...line.split(' '), ...more])
  const did = (node: string, line: string, ...more: string[]) => mesh.stage.did(node, [...line.split(' '), ...more])
  const succeeds = (node: string, line: string, ...more: string[]) =>
    eventually(line, async () => (await run(node, line, ...more)).code === 0)
  const status = async (node: string) => JSON.parse((await run(node, 'folder status docs --wait --json')).stdout)
  const reaches = (node: string, state: string) =>
    eventually(`${node} is ${state}`, async () => {
      const seen = await status(node)
      return seen.state === state && seen
    })
  const synced = async (...nodes: string[]) => {
    for (const node of nodes) await reaches(node, 'in sync')
  }
  const stored = async (name: string) => {
    await did('desk', 'folder restore docs', name, '--to', path(`restored-${++restores}`))
    return fs.readFileSync(path(`restored-${restores}`, name))
  }
  const namesAtDesk = () => new Set(largeBlocksOf(path('desk')).map(({ name }) => name))
  /** Stores a new file from a device. @returns its content, and its blocks at desk */
  const add = async (device: string, name: string, size = 600_000) => {
    const [before, content] = [namesAtDesk(), randomBytes(size)]
    fs.mkdirSync(dirname(at(device, name)), { recursive: true })
    fs.writeFileSync(at(device, name), content)
    await synced(device, 'desk', 'laptop')
    await eventually('the copy is complete', async () => (await status('desk')).copies?.holders === 1)
    return { content, blocks: largeBlocksOf(path('desk')).filter(({ name }) => !before.has(name)) }
  }
  const hold = async (device: string, what: string) => {
    await did(device, `folder only docs ${what}`)
    await synced(device)
  }

  before(async function () {
    needs(this, 'Linux')
    mesh = await Operators.open()
    await mesh.found(['desk', 'friend'], 1000, [], '--idle-epoch', '1h')
    await Promise.all([mesh.runApart('desk'), mesh.run('friend')])
    await succeeds('desk', 'pin ls')
    await mesh.join('laptop', 'desk', 'light')
    await mesh.runApart('laptop')
    await succeeds('laptop', 'pin ls')
    fs.mkdirSync(at('desk', 'kept'), { recursive: true })
    await did('desk', 'folder add --name docs --key-file', path('key'), at('desk', ''))
    await succeeds('desk', 'folder share docs laptop --as writer')
    await succeeds('laptop', 'folder join docs', at('laptop', ''))
    await synced('desk', 'laptop')
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh?.close())

  describe('while a program has it open', () => {
    const rowsIn = (device: string, name: string): unknown => {
      const database = new DatabaseSync(at(device, name))
      const { rows } = database.prepare('select count(*) as rows from t').get()!
      database.close()
      return rows
    }

    it('keeps every row of an SQLite database that the other device only reads', async () => {
      const database = new DatabaseSync(at('desk', 'notes.db'))
      database.exec('pragma journal_mode = wal; create table t (x); insert into t values (1), (2)')
      await synced('desk', 'laptop')
      assert.equal(rowsIn('laptop', 'notes.db'), 2)
      await synced('laptop')
      const { skipped, warnings } = await reaches('desk', 'incomplete')
      assert.match(skipped[0].reason, /has notes\.db open for writing/)
      assert.match(warnings.join(), /notes\.db is a database/)
      for (let row = 0; row < 49; row++) database.exec('insert into t values (3)')
      await reaches('desk', 'incomplete')
      database.close()
      await synced('desk', 'laptop')
      for (const device of ['desk', 'laptop']) assert.equal(rowsIn(device, 'notes.db'), 51)
    })

    it('says what is safe when a directory with a repository is added', async () => {
      fs.mkdirSync(path('code', '.git'), { recursive: true })
      await did('friend', 'folder add', path('code'))
      assert.match(await did('friend', 'folder status code --wait'), /\.git is a repository.*one device at a time/)
    })

    it('keeps a database with the journal that a killed program has left', async () => {
      await did('desk', 'folder pause docs')
      const program = `new (require('node:sqlite').DatabaseSync)(process.argv[1]).exec('insert into t values (4)')
        process.kill(process.pid, 'SIGKILL')`
      spawnSync(process.execPath, ['-e', program, at('desk', 'notes.db')])
      const other = new DatabaseSync(at('laptop', 'notes.db'))
      other.exec('delete from t')
      other.close()
      await synced('laptop')
      await did('desk', 'folder resume docs')
      assert.match((await reaches('desk', 'incomplete')).skipped[0].reason, /open and close the database once/)
      assert.equal(rowsIn('desk', 'notes.db'), 52)
      await synced('desk', 'laptop')
      assert.equal(rowsIn('laptop', 'notes.db'), 52)
    })

    it('counts a file that is written in the trash as not stored, and gives it back', async () => {
      fs.writeFileSync(at('desk', 'ledger'), 'january ')
      await synced('desk', 'laptop')
      fs.rmSync(at('laptop', 'ledger'))
      await synced('laptop', 'desk')
      const listed = async () =>
        JSON.parse(await did('desk', 'folder trash ls docs --json')).files.find((file) => file.path === 'ledger')
      const { id, stored: wasStored } = await listed()
      assert.equal(wasStored, true)
      const trash = at('desk', '.kairos-folder/trash')
      const name = fs.readdirSync(trash).find((one) => one.includes(id) && !one.endsWith('.path'))
      const open = fs.openSync(`${trash}/${name}`, 'a')
      assert.match(await did('desk', 'folder trash empty docs ledger --stored'), /kept ledger: a program still has/)
      fs.closeSync(open)
      assert.equal((await listed()).stored, true)
      fs.appendFileSync(`${trash}/${name}`, 'march')
      await eventually('the status counts the file', async () => (await status('desk')).trash.unstored === 1)
      const said = await did('desk', 'folder trash empty docs ledger --stored')
      assert.match(said, /kept ledger: no stored version has it\n.*folder trash restore/)
      await did('desk', 'folder trash restore docs')
      assert.equal(fs.readFileSync(at('desk', 'ledger'), 'utf8'), 'january march')
    })
  })

  describe('when its stored copy rots', () => {
    it('is stored again from the file on the disk, without a command', async () => {
      const { content, blocks } = await add('desk', 'film', 5_000_000)
      await did('laptop', 'repo gc')
      const { version } = await status('desk')
      rotAt(path('desk'), blocks[0]!)
      await run('desk', 'repo verify')
      const newest = async () => JSON.parse(await did('desk', 'folder history docs --json')).versions[0].version
      await eventually('a new version', async () => (await newest()) !== version)
      assert.deepEqual(await stored('film'), content)
      await synced('desk', 'laptop')
      await eventually('the copy is complete', async () => (await status('desk')).copies?.holders === 1)
    })

    it('stays in the trash although the device has the block in its own cache', async () => {
      await hold('desk', 'kept')
      const { content, blocks } = await add('laptop', '2024/wedding.jpg')
      await hold('laptop', 'kept')
      assert.match(await did('laptop', 'folder trash ls docs'), /yes +2024\/wedding/)
      rotAt(path('desk'), blocks[0]!)
      const said = await did('laptop', 'folder trash empty docs 2024 --stored')
      assert.match(said, /deleted 0 files.*\nkept 2024\/wedding.jpg: its stored copy is damaged/)
      await eventually('the copy has healed', async () =>
        (await did('laptop', 'folder trash empty docs 2024 --stored')).includes('deleted 1 file'),
      )
      await did('laptop', 'repo gc')
      assert.deepEqual(await stored('2024/wedding.jpg'), content)
      await hold('laptop', '--all')
    })

    it('is reported while no device that may write has it, and keeps the history from being pruned', async () => {
      const { content, blocks } = await add('laptop', 'letter')
      await did('laptop', 'folder pause docs')
      await did('laptop', 'repo gc')
      rotAt(path('desk'), blocks[0]!)
      assert.match((await run('desk', 'folder prune docs')).stderr, /nothing was removed.*cannot be read/)
      const settled = () =>
        eventually('the round has ended', () => status('desk').then((one) => /sync$|incomplete/.test(one.state) && one))
      assert.equal((await settled()).skipped[0]?.path, 'letter')
      await mesh.kill('desk')
      await mesh.runApart('desk')
      assert.equal((await settled()).state, 'incomplete')
      await did('laptop', 'folder resume docs')
      await synced('laptop', 'desk')
      assert.deepEqual(await stored('letter'), content)
    })

    it('gets its listing back from a device that has read it', async () => {
      const before = namesAtDesk()
      await did('laptop', 'folder pause docs')
      // A listing of this size is a large block.
      for (let file = 0; file < 200; file++) fs.writeFileSync(at('desk', `kept/${file}${'\\'.repeat(250)}`), '')
      await synced('desk')
      for (const block of largeBlocksOf(path('desk'))) if (!before.has(block.name)) rot(block)
      assert.match(await did('desk', 'folder status docs --verify'), /state: +in sync/)
      assert.equal((await stored(`kept/7${'\\'.repeat(250)}`)).length, 0)
      for (const name of fs.readdirSync(at('desk', 'kept')).slice(110)) fs.rmSync(at('desk', `kept/${name}`))
      await did('laptop', 'folder resume docs')
      await synced('desk', 'laptop')
    })

    it('reaches a host that comes later, and heals from there', async () => {
      await succeeds('friend', 'host allow desk --space 100MiB')
      await did('desk', 'folder hosts docs --with friend')
      const { content, blocks } = await add('laptop', 'map')
      await eventually('the host has it', async () => (await status('desk')).copies?.hosts[0].state === 'held')
      await did('friend', 'folder recover --key-file', path('key'), path('recovered'))
      assert.deepEqual(fs.readFileSync(path('recovered', 'film')), fs.readFileSync(at('laptop', 'film')))
      await mesh.kill('laptop')
      const isWhole = rotAt(path('desk'), blocks[0]!)
      await run('desk', 'repo verify')
      await eventually('the block is back', isWhole)
      await synced('desk')
      assert.deepEqual(await stored('map'), content)
    })
  })
})
