import { expect } from 'chai'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('content that was added', function () {
  this.timeout(600_000)
  let mesh: Household
  const path = (name: string): string => mesh.stage.path(name)
  async function add(node: string, name: string, text: string, ...flags: string[]): Promise<string> {
    await writeFile(path(name), text)
    return (await mesh.did(node, 'add', '-Q', path(name), ...flags)).trim()
  }
  const cat = async (node: string, what: string): Promise<string> => (await mesh.did(node, 'cat', what)).trim()
  const isPinned = async (cid: string): Promise<boolean> => (await mesh.kairos('desk', 'pin', 'ls', cid)).code === 0
  const unpinned = (cid: string) => eventually('it is unpinned', async () => !(await isPinned(cid)))
  const held = (cid: string) =>
    eventually(
      'it is held',
      async () => (await isPinned(cid)) && (await mesh.json('desk', 'pin', 'status', cid)).pinned > 0,
    )

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.keepAddress('desk')
    await mesh.join('laptop', 'desk', '--role', 'light')
    await mesh.succeeds('laptop', 'pin', 'ls')
  })
  after(() => mesh.close())

  it('is pinned unless --no-pin is given, and `pin add` lifts an expiry', async () => {
    const [kept, loose] = [
      await add('desk', 'kept', 'kept', '--for', '1h'),
      await add('desk', 'loose', 'loose', '--no-pin'),
    ]
    await mesh.did('desk', 'repo', 'gc')
    expect(await cat('desk', kept)).to.equal('kept')
    expect(await isPinned(loose)).to.equal(false)
    expect((await mesh.json('desk', 'pin', 'ls', kept)).expires).to.be.a('string')
    expect((await mesh.json('desk', 'pin', 'add', kept)).expires).to.equal(null)
  })

  it('tells a token that may not pin to give --no-pin', async () => {
    const token = (await mesh.did('desk', 'token', 'create', 'adder', '--allow', 'content.add', '-q')).trim()
    expect((await mesh.kairos('desk', 'add', path('kept'), '--token', token)).stderr).to.include('--no-pin')
    await mesh.did('desk', 'add', path('kept'), '--no-pin', '--token', token)
  })

  for (const node of ['desk', 'laptop'])
    it(`is meant by its name in the version that ${node} has added last`, async () => {
      const name = `${node}.txt`
      await add(node, `other-${name}`, `${node} shared`)
      const cids: string[] = []
      for (const text of [`${node} one`, `${node} two`, `${node} one`, `${node} shared`]) {
        cids.push(await add(node, name, text))
        expect(await cat(node, name)).to.equal(text)
      }
      expect(await cat(node, `other-${name}`)).to.equal(`${node} shared`)
      const listed = await mesh.did(node, 'pin', 'ls', name)
      for (const cid of cids) expect(listed).to.include(cid)
      for (const text of ['first', 'second']) await add(node, name, `${node} ${text}`, '--name', `${node}-label`)
      expect(await cat(node, `${node}-label`)).to.equal(`${node} second`)
    })

  it('needs no pin if its CID holds it', async () => {
    await mesh.did('desk', 'name', 'set', 'empty', 'bafkqaaa')
    expect(await mesh.did('desk', 'pin', 'ls')).not.to.include('bafkqaaa')
  })

  it('stays the value of a name, and pinned under `pin update`, until the next version is held', async () => {
    const [named, old] = [await add('desk', 'v1', 'named', '--no-pin'), await add('desk', 'old', 'old')]
    await mesh.did('desk', 'name', 'set', 'site', named)
    const next = await add('laptop', 'v2', 'next', '--no-pin')
    await mesh.end('laptop')
    expect((await mesh.kairos('desk', 'name', 'set', 'site', next)).code).to.equal(7)
    const { code, stderr } = await mesh.kairos('desk', 'pin', 'update', old, next)
    expect([code, stderr.includes(`${old} stays pinned`)], stderr).to.deep.equal([7, true])
    await mesh.end('desk')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'repo', 'gc')
    expect([await cat('desk', named), await cat('desk', old)]).to.deep.equal(['named', 'old'])

    await mesh.run('laptop')
    await held(next)
    await mesh.did('desk', 'name', 'set', 'site', next, '--keep', '1')
    await unpinned(named)
    expect(await mesh.kairos('desk', 'pin', 'update', old, next)).to.include({ code: 0, stderr: '' })
    expect(await isPinned(old)).to.equal(false)
    await mesh.did('desk', 'pin', 'rm', next)
    expect(await isPinned(next)).to.equal(true)
    await mesh.did('desk', 'name', 'rm', 'site')
    expect(await isPinned(next)).to.equal(false)
  })

  it('is held by a full node when a light node calls it pinned', async () => {
    const { cid, isPinned: isSaid } = await mesh.json('laptop', 'memory', 'snapshot')
    const added = await add('laptop', 'last', 'last words')
    await mesh.end('laptop')
    expect(isSaid).to.equal(true)
    await mesh.did('desk', 'memory', cid)
    expect(await cat('desk', added)).to.equal('last words')
    await mesh.run('laptop')
  })

  it('may be a deep tree, whose summary names what was left out', async () => {
    const below = '/d'.repeat(1500)
    await mkdir(path('tree') + below, { recursive: true })
    await writeFile(`${path('tree')}${below}/leaf`, 'leaf')
    await writeFile(`${path('tree')}/.env`, 'hidden')
    const { stdout, stderr } = await mesh.kairos('desk', 'add', '-rQ', path('tree'))
    expect(stderr).to.match(
      /added 1 file \(4 B\) in 1501 directories\nwarning: left out: 1 hidden: \S+\.env; -H adds them\n$/,
    )
    await mesh.did('desk', 'get', stdout.trim(), '-o', path('back'))
    expect(await readFile(`${path('back')}${below}/leaf`, 'utf8')).to.equal('leaf')
  })

  async function addWhileAway(node: string, away: string): Promise<void> {
    await mesh.end(away)
    await add(node, 'offline', `${node} early`)
    const dropped = await add(node, 'dropped', `${node} dropped`)
    await writeFile(path('offline'), `${node} late`)
    const { code, stdout, stderr } = await mesh.kairos(node, 'add', path('offline'))
    expect([code, stdout.includes('pinned'), stderr.includes('is not pinned yet')], stderr).to.deep.equal([
      0,
      false,
      true,
    ])
    expect(await cat(node, 'offline')).to.equal(`${node} late`)
    expect((await mesh.kairos(node, 'pin', 'rm', dropped)).stderr).to.include('no longer')
    expect((await mesh.kairos(node, 'doctor')).stdout).to.include('2 pins that the cell has not agreed on')
    await mesh.end(node)
    await mesh.run(node)
    await mesh.kairos(node, 'repo', 'gc')
    await mesh.run(away)
    await held(/baf\w+/.exec(stdout)![0])
    await eventually('both are pinned', async () => !(await mesh.kairos(node, 'doctor')).stdout.includes('deferred'))
    expect(await cat(away, 'offline')).to.equal(`${node} late`)
    expect(await isPinned(dropped)).to.equal(false)
  }

  it('is kept by a light node without its cell, and pinned later', () => addWhileAway('laptop', 'desk'))

  it('is kept by a member without a quorum, and pinned later', async () => {
    await mesh.join('nas', 'desk')
    await eventually('both vote', async () => (await mesh.did('desk', 'members')).match(/voter +voter/g)?.length === 2)
    await addWhileAway('desk', 'nas')
  })

  it('is moved off the running member that has its only copy, before that is removed', async () => {
    const cid = await add('nas', 'only', 'only here', '--rmin', '1', '--rmax', '1', '--wait')
    await mesh.did('desk', 'member', 'rm', 'nas')
    expect(await cat('desk', cid)).to.equal('only here')
  })

  it('is pinned by a name that was imported', async () => {
    const cid = await add('desk', 'imported', 'imported', '--no-pin')
    const version = { cid, by: await mesh.peerId('desk'), time: new Date().toISOString() }
    await writeFile(path('names'), `${JSON.stringify({ type: 'name', name: 'imported', versions: [version] })}\n`)
    await mesh.did('desk', 'state', 'import', path('names'))
    await held(cid)
  })
})

describe('content that only one member has', function () {
  this.timeout(600_000)
  let mesh: Household
  const add = async (node: string, text: string, ...flags: string[]): Promise<string> =>
    (await mesh.stage.did(node, ['add', '-Q', '-', ...flags], { input: text })).trim()

  beforeEach(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--sleeps')
    await mesh.succeeds('laptop', 'members')
  })
  afterEach(() => mesh.close())

  it('is in a backup while it awaits its pin', async () => {
    await mesh.end('desk')
    const cid = await add('laptop', 'not pinned yet')
    await mesh.did('laptop', 'backup', '--stale', '-o', mesh.stage.path('backup'))
    await mesh.end('laptop')
    await mesh.did('restored', 'restore', mesh.stage.path('backup'))
    await mesh.run('restored')
    await mesh.succeeds('restored', 'pin', 'ls', cid)
    await mesh.succeeds('restored', 'repo', 'gc')
    expect(await mesh.did('restored', 'cat', cid)).to.equal('not pinned yet')
  })

  it('is pinned and moved before that member leaves', async () => {
    await mesh.end('desk')
    const cids = await Promise.all(Array.from({ length: 30 }, (_, at) => add('laptop', `late ${at}`)))
    await mesh.run('desk')
    await mesh.leave('laptop')
    for (const [at, cid] of cids.entries()) expect(await mesh.did('desk', 'cat', cid)).to.equal(`late ${at}`)
  })

  it('keeps that member from being removed, although the pin is allocated to another', async () => {
    const cid = await add('laptop', 'closed too early', '--no-pin')
    await mesh.end('laptop')
    await mesh.did('desk', 'pin', 'add', cid, '--rmin', '1', '--rmax', '1', '--allocations', 'desk')
    expect((await mesh.kairos('desk', 'member', 'rm', 'laptop')).stderr).to.include(
      `laptop may have the only copy of ${cid}`,
    )
    await mesh.run('laptop')
    await mesh.succeeds('desk', 'member', 'rm', 'laptop')
    expect(await mesh.did('desk', 'cat', cid)).to.equal('closed too early')
  })

  it('is not suspected in a pin that the member says it lacks', async () => {
    const cid = await add('desk', 'never stored', '--only-hash')
    await mesh.did('desk', 'pin', 'add', cid, '--rmin', '1', '--rmax', '1', '--allocations', 'desk')
    await mesh.did('desk', 'member', 'rm', 'laptop')
  })
})

describe('two cells', function () {
  this.timeout(600_000)
  let mesh: Household

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('friend', 'desk', '--cell', 'friend', '--rights', 'issue', 'found')
  })
  after(() => mesh.close())

  it('read each other’s names without a quorum of their own', async () => {
    await mesh.did(
      'desk',
      'name',
      'set',
      'site',
      (await mesh.stage.did('desk', ['add', '-Q', '-'], { input: 'hi' })).trim(),
      '--share',
      'mesh',
    )
    await eventually('it is read', async () => (await mesh.kairos('friend', 'cat', '@home/site')).stdout === 'hi')
  })

  it('keep the last owner of the other’s folder from leaving', async () => {
    await mesh.admit('friend', 'desk')
    await mesh.join('pad', 'friend', '--sleeps')
    await mkdir(mesh.stage.path('plans'))
    await mesh.did('desk', 'folder', 'add', mesh.stage.path('plans'))
    await mesh.did('desk', 'folder', 'share', 'plans', await mesh.peerId('pad'), '--as', 'owner')
    await mesh.succeeds('pad', 'folder', 'join', 'plans', mesh.stage.path('copy'), '--cell', 'home')
    await mesh.succeeds('pad', 'folder', 'share', 'plans', await mesh.peerId('desk'), '--as', 'writer')
    expect((await mesh.kairos('pad', 'leave', '--yes')).stderr).to.include('E_FOLDER_LAST_OWNER')
    await mesh.did('pad', 'folder', 'share', 'plans', await mesh.peerId('desk'), '--as', 'owner')
    await mesh.leave('pad')
  })
})
