import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { largeBlocksOf, rotAt } from '../../../helpers/content/rot.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('the home cell of a folder, with three full nodes and a light device', function () {
  this.timeout(240_000)
  let cell: RealCell
  let first: string
  const path = (...names: string[]) => cell.stage.path(...names)
  const did = (node: string, ...args: string[]) => cell.stage.did(node, args)
  const run = (node: string, ...args: string[]) => cell.stage.kairos(node, args)
  const status = async () => JSON.parse((await run('desk', 'folder', 'status', 'notes', '--wait', '--json')).stdout)
  const synced = (holders: number): Promise<string> =>
    eventually(`the folder is in sync and has ${holders} copies`, async () => {
      const { state, version, copies } = await status()
      return state === 'in sync' && copies?.holders >= holders && version
    })
  const restored = async (version: string, to: string) => {
    await did('desk', 'folder', 'restore', 'notes', '--at', version, '--to', path(to))
    return readFile(path(to, 'plan'), 'utf8')
  }

  before(async () => {
    cell = await RealCell.of(3)
    const ticket = (await did('a', 'invite', '--role', 'light', '--allow', 'all', '-q')).trim()
    await did('desk', 'join', ticket, '--name', 'desk', '--profile', 'test')
    await cell.stage.run('desk')
    await eventually('the device reaches the cell', async () => (await run('desk', 'pin', 'ls')).code === 0)
    await mkdir(path('Notes'))
    await writeFile(path('Notes', 'plan'), 'first')
    await did('desk', 'folder', 'add', path('Notes'))
    first = await synced(3)
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => cell.close())

  it('keeps earlier versions through `pin rm` on the device and garbage collection everywhere', async () => {
    await writeFile(path('Notes', 'plan'), 'second')
    await writeFile(path('Notes', 'large'), randomBytes(2_500_000))
    await synced(3)
    const root = await eventually('the cell keeps only the newest delta', async () => {
      const lines = (await did('a', 'pin', 'ls', '--features', '--all', '--json')).trim().split('\n')
      const pins = lines.map((line) => JSON.parse(line))
      const roots = pins.filter(({ claims }) => claims?.some(({ kind }) => kind === 'folder'))
      return roots.length === 1 && roots[0].cid
    })
    assert.match((await run('desk', 'pin', 'rm', root, '--all-claims')).stderr, /a light node cannot remove/)
    await run('desk', 'pin', 'rm', root)
    for (const node of ['a', 'b', 'c', 'desk']) await did(node, 'repo', 'gc')
    assert.equal(await restored(first, 'after-gc'), 'first')
  })

  it('heals a block from another full node, and by a new version once all have lost it', async () => {
    const version = await synced(3)
    const [block] = largeBlocksOf(path('a'))
    const isWhole = rotAt(path('b'), block!)
    await run('b', 'repo', 'verify')
    await eventually('b has the block again', isWhole)
    assert.equal(await synced(3), version)
    for (const node of ['a', 'b', 'c']) rotAt(path(node), block!)
    assert.match(await did('desk', 'folder', 'status', 'notes', '--verify'), /state: +in sync/)
    assert.notEqual(await synced(3), version)
    await restored(await synced(3), 'healed')
    assert.deepEqual(await readFile(path('healed', 'large')), await readFile(path('Notes', 'large')))
  })

  it('takes commits while any one full node is away', async () => {
    for (const away of ['a', 'b', 'c']) {
      await cell.end(away)
      // The device asks the next full node at once.
      assert.doesNotMatch((await run('desk', 'folder', 'history', 'notes')).stderr, /was not reached/)
      await writeFile(path('Notes', 'plan'), `without ${away}`)
      await synced(2)
      await cell.run(away)
      await synced(3)
    }
  })

  it('lets only a full node prune, which frees the room of a deleted file', async () => {
    await mkdir(path('Films'))
    await writeFile(path('Films', 'film'), randomBytes(3_000_000))
    const { id } = JSON.parse(await did('desk', 'folder', 'add', path('Films'), '--json'))
    const films = async () => JSON.parse(await did('desk', 'folder', 'status', 'films', '--wait', '--json'))
    await films()
    await rm(path('Films', 'film'))
    await eventually('the film is history, and every full node has it', async () => {
      const { history, copies } = await films()
      return history?.bytes > 3_000_000 && copies.holders === 3
    })
    for (const verb of ['prune', 'keep'])
      assert.match((await run('desk', 'folder', verb, 'films')).stderr, /only a full node of the home cell/)
    assert.match(await did('a', 'folder', 'keep', id, '--for', '7d'), /keeps every version for 7 days/)
    assert.ok(JSON.parse(await did('a', 'folder', 'prune', id, '--json')).freedBytes > 3_000_000)
    await eventually('the history is empty', async () => (await films()).history?.bytes === 0)
    // A status leaves the history out if the home cell takes long to answer.
    await eventually('the status shows the retention', async () =>
      /history: .*every version for 7 days\ntrash: /.test(await did('desk', 'folder', 'status', 'films')),
    )
  })

  it('does not take a pruned file in the trash for a stored one', async () => {
    await writeFile(path('Films', 'list'), 'the original')
    const [kept, pruned] = ['list.conflict-a-1a2b3c4d', 'list.conflict-b-1a2b3c4d']
    for (const copy of [kept, pruned]) {
      await writeFile(path('Films', copy), copy)
      await did('desk', 'folder', 'status', 'films', '--verify')
      await did('desk', 'folder', 'settle', 'films', copy, '--keep', 'original')
    }
    const empty = (...args: string[]) => did('desk', 'folder', 'trash', 'empty', 'films', ...args)
    assert.match(await empty(kept, '--stored'), /deleted 1 file/)
    const { id } = JSON.parse(await did('desk', 'folder', 'status', 'films', '--wait', '--json'))
    await did('a', 'folder', 'prune', id)
    assert.match(await empty('--stored'), /deleted 0 files/)
    assert.match(await did('desk', 'folder', 'trash', 'ls', 'films'), /NO +list\.conflict-b/)
    await empty()
  })

  it('lets a device hold a path that only its own directory has', async () => {
    await did('desk', 'folder', 'rm', 'films')
    await mkdir(path('Camera', 'new'), { recursive: true })
    await writeFile(path('Camera', 'new', 'clip'), 'clip')
    await did('desk', 'folder', 'join', 'films', path('Camera'), '--only', 'new')
    await did('desk', 'folder', 'status', 'films', '--wait')
    assert.match(await did('desk', 'folder', 'history', 'films', 'new'), /added +desk .* new\/clip/)
  })

  it('has the history in its backup, and deletes no later file after a restore', async () => {
    await synced(3)
    // The first version shares its pin with the block that was lost above, and must be in the backup all the same.
    const { stderr } = await run('a', 'backup', '-o', path('a.backup'))
    assert.match(stderr, /lacks content/)
    await writeFile(path('Notes', 'later'), 'after the backup')
    const lost = await synced(3)
    await Promise.all(['a', 'b', 'c'].map((node) => cell.end(node)))
    await rm(path('a'), { recursive: true })
    assert.match((await run('a', 'restore', path('a.backup'))).stderr, /lacks content/)
    await cell.run('a')
    await did('a', 'share', 'confirm')
    await eventually('the device has uploaded the later file again', async () => (await synced(1)) !== lost)
    await did('desk', 'repo', 'gc')
    assert.equal(await restored(first, 'from-backup'), 'first')
    await restored(await synced(1), 'newest')
    for (const directory of ['Notes', 'newest'])
      assert.equal(await readFile(path(directory, 'later'), 'utf8'), 'after the backup')
  })

  it('is not needed to restore the last version on a device that starts without it', async () => {
    // The device fetches again the keys that garbage collection has taken.
    await cell.stage.stopAllBut(['a'])
    await cell.stage.run('desk')
    const version = await synced(1)
    await cell.end('a')
    await cell.stage.stopAllBut([])
    await cell.stage.run('desk')
    assert.equal(await restored(version, 'alone'), await readFile(path('Notes', 'plan'), 'utf8'))
  })
})
