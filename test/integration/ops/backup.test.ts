import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { cp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { backupFinding } from '../../../node/ops/backup/service.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import type { NodeHere } from '../../helpers/here.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'

const TEXT = randomBytes(400_000).toString('hex')

describe('backup and restore', () => {
  let stage: Stage
  let one: { peerId: string; meshId: string; cid: string; later: string; ipns: string; ticket: string }
  let findings: string[]
  let running: NodeHere | undefined
  const file = (name: string) => stage.path(`${name}.backup`)
  const add = async (node: string, input: string) =>
    (await stage.did(node, ['add', '-Q', '-', '--pin', '--wait'], { input })).trim()
  const publish = async (node: string) => /k51\w+/.exec(await stage.did(node, ['name', 'publish', 'site']))![0]
  const doctor = async () => /^.*backup: .*$/m.exec(await stage.did('one', ['doctor', '--all']))![0]
  const height = async (node: string) =>
    (await stage.kairos(node, ['epoch', 'ls', '--json'])).stdout.match(/"height": ?(\d+)/)?.[1] ?? '0'

  before(async () => {
    stage = await Stage.open()
    const listen = ['--listen', `/ip4/127.0.0.1/tcp/${await freePort()}`]
    const [entry, genesis] = [stage.path('entry'), stage.path('genesis')]
    await writeFile(entry, await stage.did('one', ['init', '--founder', '--name', 'one']))
    await writeFile(
      genesis,
      await stage.did('one', ['genesis', 'create', '--weight', '1', '--epoch', '300ms', '--idle-epoch', '3s', entry]),
    )
    const { peerId, meshId } = await stage.json('one', ['init', '--genesis', genesis, '--profile', 'test', ...listen])
    const node = await stage.run('one')
    const cid = await add('one', TEXT)
    await stage.did('one', ['name', 'set', 'site', cid])
    const [ipns, ticket] = [await publish('one'), (await stage.did('one', ['invite', '-q'])).trim()]
    await eventually('there is an epoch', async () => Number(await height('one')) > 0)
    findings = [await doctor()]
    await stage.did('one', ['backup', '-o', file('plain')])
    await stage.did('one', ['backup', '--content', '-o', file('content')])
    await stage.did('one', ['backup', '--secrets', '--content', '-o', file('full')])
    findings.push(await doctor())
    await stage.did('one', ['key', 'export', '-o', file('key')])
    one = { peerId, meshId, cid, ipns, ticket, later: await add('one', 'after the backup') }
    await node.stop()
  })
  afterEach(() => running?.stop())
  after(() => stage.close())

  async function works(name: string): Promise<void> {
    const before = Number(await height(name))
    await add(name, `new on ${name}`)
    const ticket = (await stage.did(name, ['invite', '-q'])).trim()
    await stage.did(`${name}-guest`, ['join', ticket, '--name', 'guest', '--profile', 'test'])
    await eventually('the chain goes on', async () => Number(await height(name)) > before)
    expect(await stage.did(name, ['pin', 'ls']))
      .to.contain(one.cid)
      .and.not.contain(one.later)
  }

  it('doctor advises a backup until a backup is made, with exit code 0', () => {
    expect(findings[0]).to.match(/^note.*no backup/)
    expect(findings[1]).to.match(/^ok.*the last backup was made .* ago$/)
    const last = { created: new Date(0).toISOString(), secrets: false, content: true }
    const old = backupFinding(last, 8 * 86_400_000)
    expect(old).to.include({ ok: true }).and.have.property('remedy')
    expect(old.message).to.contain('without secrets')
  })

  it('has the key only with --secrets, and only its owner can read it', async () => {
    const key = (await readFile(file('key'), 'utf8')).trim().split('\n').at(-1)!
    expect((await readFile(file('content'))).includes(key)).to.equal(false)
    expect((await readFile(file('full'))).includes(key)).to.equal(true)
    expect((await stat(file('full'))).mode & 0o777).to.equal(0o600)
    const verified = await stage.json('nobody', ['backup', 'verify', file('full')])
    expect(verified).to.include({ peerId: one.peerId, pins: 1, secrets: true, content: true, incompletePins: 0 })
  })

  it('restores the same node into an empty directory, with content, names, keys and epochs', async () => {
    const restored = await stage.json('two', ['restore', file('full')])
    expect(restored).to.include({ peerId: one.peerId, meshId: one.meshId, generation: 1, isNewMesh: false })
    running = await stage.run('two')
    await stage.did('two', ['repo', 'gc'])
    expect(await stage.did('two', ['cat', '@site'])).to.equal(TEXT)
    expect(await publish('two')).to.equal(one.ipns)
    await works('two')
  })

  it('voids a ticket that was open', async () => {
    await stage.did('voided', ['restore', file('plain'), '--key', file('key')])
    running = await stage.run('voided')
    await stage.did('voided', ['pin', 'ls'])
    const { code, stderr } = await stage.kairos('late', ['join', one.ticket, '--name', 'late', '--profile', 'test'])
    expect(code).not.to.equal(0)
    expect(stderr).to.contain('E_TICKET_')
  })

  it('founds a new mesh with the old pins and names when there is no key', async () => {
    const { stdout, stderr } = await stage.kairos('new', ['restore', '-'], { input: await readFile(file('content')) })
    expect(stdout).to.contain('(new)').and.not.contain(one.peerId)
    expect(stderr).to.contain('founds a new mesh')
    running = await stage.run('new')
    await stage.did('new', ['repo', 'gc'])
    expect(await stage.did('new', ['cat', '@site'])).to.equal(TEXT)
    expect(await publish('new')).not.to.equal(one.ipns)
    await works('new')
  })

  it('asks before it takes an existing node back, and keeps its chain and its blocks', async () => {
    await cp(stage.path('one'), stage.path('back'), { recursive: true })
    expect((await stage.kairos('back', ['restore', file('plain')])).stderr).to.contain('--yes')
    const { kept } = await stage.json('back', ['restore', file('plain'), '--yes'])
    expect(kept).to.deep.equal([stage.path('back', 'cell.old-1')])
    expect(await stage.json('back', ['restore', file('plain'), '--yes'])).to.include({ generation: 2 })
    running = await stage.run('back')
    expect((await stage.kairos('back', ['restore', file('plain'), '--yes'])).stderr).to.contain('E_LOCKED')
    expect(await stage.did('back', ['cat', one.cid])).to.equal(TEXT)
    expect(await stage.did('back', ['pin', 'ls'])).not.to.contain(one.later)
  })

  it('keeps the log of its votes when it replaces the chain, and the chain goes on', async () => {
    await cp(stage.path('one'), stage.path('voted'), { recursive: true })
    await rm(stage.path('voted', 'mesh/chain'), { recursive: true })
    const { kept } = await stage.json('voted', ['restore', file('plain'), '--yes'])
    expect(kept).to.deep.equal([stage.path('voted', 'cell.old-1')])
    running = await stage.run('voted')
    await eventually('the chain goes on after a recovery', async () => {
      const { height, recoveries } = JSON.parse((await stage.kairos('voted', ['chain', 'status', '--json'])).stdout)
      return height > recoveries[0]?.height
    })
  })

  it('refuses a damaged backup before it makes a directory', async () => {
    const whole = await readFile(file('full'))
    const places = [0, 20, 600, whole.length >> 1, whole.length - 120, whole.length - 1]
    const flipped = places.map((at) => Buffer.from(whole).fill(whole[at]! ^ 1, at, at + 1))
    const cut = places.map((at) => whole.subarray(0, at))
    for (const bytes of [...flipped, ...cut, Buffer.concat([whole, Buffer.of(0)])]) {
      await writeFile(file('bad'), bytes)
      for (const verb of [['backup', 'verify'], ['restore']]) {
        const { code, stderr } = await stage.kairos('untouched', [...verb, file('bad')])
        expect(stderr).to.contain('E_BACKUP_DAMAGED')
        expect(code).to.equal(3)
      }
    }
    expect(existsSync(stage.path('untouched'))).to.equal(false)
  })

  it('refuses the directory and the key of another mesh', async () => {
    await stage.did('other', ['init', '--name', 'other', '--profile', 'test'])
    const before = await readdir(stage.path('other'))
    expect((await stage.kairos('other', ['restore', file('full'), '--yes'])).stderr).to.contain('E_BACKUP_FOREIGN')
    expect(await readdir(stage.path('other'))).to.deep.equal(before)
    const withKey = await stage.kairos('empty', ['restore', file('plain'), '--key', stage.path('other', 'node.key')])
    expect(withKey.stderr).to.contain('E_BACKUP_FOREIGN')
  })

  it('leaves nothing behind when it fails before the commit, and the next start finishes one that was committed', async () => {
    await stage.did('half', ['restore', file('full')])
    const targets = ['cell', 'mesh/chain', 'node.key', 'genesis']
    for (const name of targets) await rename(stage.path('half', name), stage.path('half', `${name}.restoring`))
    await writeFile(stage.path('half', 'restore.plan'), JSON.stringify(['db', ...targets]))
    running = await stage.run('half')
    expect(await stage.did('half', ['cat', '@site'])).to.equal(TEXT)

    await cp(stage.path('one'), stage.path('blocked'), { recursive: true })
    await rm(stage.path('blocked', 'blocks'), { recursive: true })
    await writeFile(stage.path('blocked', 'blocks'), 'not a directory')
    const before = await readdir(stage.path('blocked'))
    expect((await stage.kairos('blocked', ['restore', file('full'), '--yes'])).code).to.equal(6)
    expect(await readdir(stage.path('blocked'))).to.deep.equal(before)
  })

  it('takes content from the other members, and restores a cell of three from a member that was not its founder', async () => {
    const cell = await RealCell.of(3)
    try {
      const only = ['--rmin', '1', '--rmax', '1']
      const added = await cell.stage.did('a', ['add', '-Q', '-', '--pin', '--wait', ...only], { input: TEXT })
      await cell.stage.did('b', ['backup', '--secrets', '--content', '-o', file('b')])
      await Promise.all(['a', 'c'].map((name) => cell.end(name)))
      const stale = await cell.stage.json('b', ['backup', '--stale', '-o', file('stale')])
      expect(stale).to.include({ stale: true, pins: 1 })
      await cell.end('b')
      await stage.did('b', ['restore', file('b')])
      running = await stage.run('b')
      await stage.did('b', ['repo', 'gc'])
      expect(await stage.did('b', ['cat', added.trim()])).to.equal(TEXT)
      await add('b', 'new on b')
    } finally {
      await cell.close()
    }
  })
})
