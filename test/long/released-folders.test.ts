import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { Checkout } from '../helpers/checkout.ts'
import { blockFilesOf, rot } from '../helpers/content/rot.ts'
import { eventually, Stage, type RunningProcess } from '../helpers/processes.ts'

const PROFILE = ['--profile', 'test', '-q']

// The node old is the host, and also a device that owns the folder.
describe('a folder with a device and a host of release 1d45bbe', function () {
  this.timeout(240_000)
  let checkout: Checkout | undefined
  let stage: Stage
  let old: RunningProcess
  const folder = (node: string, ...args: string[]) => stage.json(node, ['folder', ...args])
  const status = (node: string) => folder(node, 'status', 'photos', '--wait')
  const copyIs = (state: string) =>
    eventually(`the copy is ${state}`, async () => (await status('new')).copies?.hosts[0].state === state)
  const allow = (space: string) =>
    eventually(
      'the host makes room',
      async () => (await stage.kairos('old', ['host', 'allow', 'alpha', '--space', space])).code === 0,
    )
  const recover = (node: string, to: string, key: string) =>
    folder(node, 'recover', stage.path(to), '--key', stage.path(key))

  before(async function () {
    checkout = await Checkout.of('1d45bbe')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    await stage.did('old', ['init', '--name', 'old', '--cell', 'beta', ...PROFILE], { bin: checkout.bin })
    old = await stage.runApart('old', [], { bin: checkout.bin })
    const ticket = (await stage.did('old', ['invite', '--cell', 'alpha', '-q'])).trim()
    await stage.did('new', ['join', ticket, '--name', 'new', '--profile', 'test'])
    await stage.run('new')
    const { peerId } = await stage.json('new', ['id'])
    await stage.did('old', `validator move operator --name alpha --cell alpha --weight 1 --member ${peerId}`.split(' '))
    await eventually('the cell alpha runs', async () => (await stage.kairos('new', ['pin', 'ls'])).code === 0)
    mkdirSync(stage.path('photos'))
  })
  after(async () => {
    await stage?.close()
    await checkout?.remove()
  })

  it('comes back in part from the old host when that is full', async () => {
    // These directories have enough blocks to fill the folder's first root.
    for (let index = 0; index < 500; index++) mkdirSync(stage.path('photos', `empty-${index}`))
    writeFileSync(stage.path('photos', 'note'), 'text')
    await folder('new', 'add', stage.path('photos'), '--key-file', stage.path('first.key'))
    await status('new')
    writeFileSync(stage.path('photos', 'film'), randomBytes(1_100_000))
    await status('new')
    await allow('1MiB')
    await folder('new', 'hosts', 'photos', '--with', 'beta')
    await copyIs('full')
    // A slow host takes the head of its part only at the next visit, although it is reported as full already.
    const part = await eventually('the host has the part', () => recover('old', 'part', 'first.key').catch(() => false))
    assert.equal(part.files, 1)
    await allow('10MiB')
  })

  it('has a further key that the old node reads past, and keeps when it changes the folder’s key', async () => {
    await folder('new', 'key', 'add', 'photos', '--key-file', stage.path('spare.key'))
    await folder('new', 'share', 'photos', 'old', '--as', 'owner')
    for (const verb of ['share', 'unshare'])
      await folder('old', verb, 'photos', '12D3KooWGY9AZNG7NvzhyXexk6x1LuLhcqVZZns8yPsTJUPKuEnY')
    writeFileSync(stage.path('photos', 'later'), 'under the new key')
    await copyIs('held')
    assert.equal((await recover('new', 'part', 'spare.key')).files, 3)
    assert.equal(readFileSync(stage.path('part', 'later'), 'utf8'), 'under the new key')
    assert.equal((await folder('old', 'restore', 'photos', 'later', '--to', stage.path('read'))).files, 1)
  })

  it('has pieces cut by content, which the old node reads', async () => {
    const film = randomBytes(6_000_000)
    writeFileSync(stage.path('photos', 'long'), film)
    await status('new')
    await folder('old', 'restore', 'photos', 'long', '--to', stage.path('read'))
    assert.ok(readFileSync(stage.path('read', 'long')).equals(film))
  })

  it('names the old device and the reason, also while it is away, until it is upgraded', async () => {
    await old.stop()
    assert.match(await stage.did('new', ['folder', 'status', 'photos']), /upgrade old: .*can delete files/)
    assert.match((await stage.kairos('new', ['doctor', '--json'])).stdout, /older devices \(old\): .*can delete files/)
    await stage.run('old')
    await eventually('the upgrade is noticed', async () => (await status('new')).olderDevices.length === 0)
  })
})

describe('a link to a file in a cell with a member of release 1d45bbe', function () {
  this.timeout(240_000)
  let checkout: Checkout | undefined
  let stage: Stage
  after(async () => {
    await stage?.close()
    await checkout?.remove()
  })

  it('is refused with the name of that member, whether an old or a new node is asked', async function () {
    checkout = await Checkout.of('1d45bbe')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    await stage.did('old', ['init', '--name', 'old', ...PROFILE], { bin: checkout.bin })
    await stage.runApart('old', [], { bin: checkout.bin })
    for (const role of ['light', 'full']) {
      const ticket = (await stage.did('old', ['invite', '--role', role, '-q'])).trim()
      await stage.did(role, ['join', ticket, '--name', role, '--profile', 'test'])
      await stage.run(role)
      await eventually('the cell answers', async () => (await stage.kairos(role, ['pin', 'ls'])).code === 0)
      mkdirSync(stage.path(`${role}-files`))
      writeFileSync(stage.path(`${role}-files`, 'note'), 'text')
      await stage.did(role, ['folder', 'add', stage.path(`${role}-files`)])
      const { stderr } = await stage.kairos(role, ['folder', 'link', `${role}-files`, 'note'])
      assert.match(stderr, /E_MEMBER_OUTDATED.*upgrade old/is)
    }
  })
})

describe('a device whose home cell runs 0.5.0', function () {
  this.timeout(300_000)
  let checkout: Checkout | undefined
  let stage: Stage
  const folder = (line: string, ...more: string[]) => stage.did('new', ['folder', ...line.split(' '), ...more])
  const synced = () =>
    eventually('the folder is in sync', async () => {
      const { stdout } = await stage.kairos('new', ['folder', 'status', 'docs', '--wait'])
      return /state: +in sync/.test(stdout)
    })
  const add = async (name: string) => {
    const [before, content] = [new Set(blockFilesOf(stage.path('old'))), randomBytes(600_000)]
    writeFileSync(stage.path('docs', name), content)
    await synced()
    return { content, block: blockFilesOf(stage.path('old')).find((file) => !before.has(file))! }
  }
  const stored = async (name: string) => {
    await stage.did('new', ['repo', 'gc'])
    await folder('restore docs', name, '--to', stage.path('restored'))
    return readFileSync(stage.path('restored', name))
  }

  before(async function () {
    checkout = await Checkout.of('0d9f658')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    await stage.did('old', ['init', '--name', 'old', ...PROFILE], { bin: checkout.bin })
    await stage.runApart('old', [], { bin: checkout.bin })
    const ticket = (await stage.did('old', ['invite', '--role', 'light', '-q'])).trim()
    await stage.did('new', ['join', ticket, '--name', 'new', '--profile', 'test'])
    await stage.run('new')
    await eventually('the cell answers', async () => (await stage.kairos('new', ['pin', 'ls'])).code === 0)
    mkdirSync(stage.path('docs', 'kept'), { recursive: true })
    await folder('add', stage.path('docs'))
    await synced()
  })
  after(async () => {
    await stage?.close()
    await checkout?.remove()
  })

  it('finds a damaged copy with --verify, and stores the file again', async () => {
    const { content, block } = await add('letter')
    await stage.did('new', ['repo', 'gc'])
    rot(block)
    assert.match(await folder('status docs --verify'), /state: +in sync/)
    assert.ok((await stored('letter')).equals(content))
  })

  it('keeps a file in the trash until its damaged copy has healed', async () => {
    const { content, block } = await add('photo')
    await folder('only docs kept')
    await synced()
    assert.match(await folder('trash ls docs'), /yes +photo/)
    await stage.did('new', ['repo', 'gc'])
    rot(block)
    const empty = () => folder('trash empty docs photo --stored')
    assert.match(await empty(), /kept photo: its stored copy is damaged/)
    await eventually('the copy has healed', async () => (await empty()).includes('deleted 1 file'))
    assert.ok((await stored('photo')).equals(content))
  })
})
