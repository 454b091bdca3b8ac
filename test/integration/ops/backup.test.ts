import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createReadStream, existsSync } from 'node:fs'
import { cp, mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { parseNodeKey } from '../../../node/base/storage/key-file.ts'
import { ArchiveReader } from '../../../node/ops/backup/archive.ts'
import { encodeFrames } from '../../../node/ops/backup/frames.ts'
import { backupFinding } from '../../../node/ops/backup/service.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import type { NodeHere } from '../../helpers/here.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'

const TEXT = randomBytes(400_000).toString('hex')
const TRUST = JSON.stringify({ digest: 'ab'.repeat(32), version: 1 })

describe('backup and restore', () => {
  let stage: Stage
  let one: { peerId: string; meshId: string; cid: string; later: string; ipns: string; ticket: string }
  let findings: string[]
  let said: string
  let afar: string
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
    await stage.did('one', ['backup', '--no-secrets', '--no-content', '-o', file('plain')])
    await stage.did('one', ['backup', '--no-secrets', '-o', file('content')])
    await stage.did('one', ['backup', '--no-content', '-o', file('empty')])
    await stage.did('one', ['backup', '--stale', '-o', file('unconfirmed')])
    findings.push(await doctor())
    await mkdir(stage.path('one', 'update'))
    await writeFile(stage.path('one', 'update', 'trust.json'), TRUST)
    said = await stage.did('one', ['backup', '-o', file('full')])
    await stage.did('one', ['backup', '--no-content', '-o', file('later')])
    const [url, token] = await Promise.all(
      ['api', 'api.token'].map((name) => readFile(stage.path('one', name), 'utf8')),
    )
    const headers = { authorization: `Bearer ${token.trim()}`, 'content-type': 'application/json' }
    const served = await fetch(`${url.trim()}/api/v1/backup`, { method: 'POST', headers, body: '{}' })
    await writeFile(file('served'), await served.bytes())
    afar = (await stage.kairos('afar', ['backup', '-o', file('afar'), '--api', url.trim(), '--token', token.trim()]))
      .stderr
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

  it('doctor advises a backup until a whole one is made, with exit code 0', () => {
    for (const finding of findings.slice(0, 2)) expect(finding).to.match(/^note.*no complete backup/)
    expect(findings[2]).to.match(/^ok.*the last complete backup was made .* ago$/)
    const last = { created: new Date(0).toISOString(), secrets: true, content: true }
    const old = backupFinding(last, 8 * 86_400_000)
    expect(old).to.include({ ok: true }).and.have.property('remedy')
  })

  it('comes from the API with all but the key, and fails on another machine unless the key is left out', async () => {
    const verified = await stage.json('nobody', ['backup', 'verify', file('served')])
    expect(verified).to.include({ secrets: false, stores: true, content: true })
    expect(afar).to.contain('E_KEY_MISSING').and.contain('--no-secrets')
    expect(existsSync(file('afar'))).to.equal(false)
  })

  it('is not written if its state differs from its header', async () => {
    const key = parseNodeKey(await readFile(file('key'), 'utf8'), 'the key')
    async function* lackingRows() {
      for await (const { section, rows } of new ArchiveReader().frames(createReadStream(file('plain'))))
        yield { section, rows: section === 'state' ? rows.slice(1) : rows }
    }
    const server = createServer((_, answer) => void pipeline(encodeFrames(lackingRows(), key), answer).catch(() => {}))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const api = ['--api', `http://127.0.0.1:${server.address().port}`, '--token', 'any']
    const { stderr } = await stage.kairos('one', ['backup', '-o', file('wrong'), ...api]).finally(() => server.close())
    expect(stderr).to.contain('does not match the hash in its header')
    expect(existsSync(file('wrong'))).to.equal(false)
  })

  it('has the key and says so, and only its owner can read it', async () => {
    expect(said).to.match(/^key: +included: anyone who reads the file can act as this node$/m)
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
    expect(await readFile(stage.path('two', 'update', 'trust.json'), 'utf8')).to.equal(TRUST)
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
    await running.stop()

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
      await cell.stage.did('b', ['backup', '-o', file('b')])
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
