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

  it('stays pinned by a name, and under `pin update`, until the next version is held', async () => {
    const [named, old] = [await add('desk', 'v1', 'named', '--no-pin'), await add('desk', 'old', 'old')]
    await mesh.did('desk', 'name', 'set', 'site', named)
    const next = await add('laptop', 'v2', 'next', '--no-pin')
    await mesh.end('laptop')
    await mesh.did('desk', 'name', 'set', 'site', next)
    const { code, stderr } = await mesh.kairos('desk', 'pin', 'update', old, next)
    expect([code, stderr.includes(`${old} stays pinned`)], stderr).to.deep.equal([7, true])
    await mesh.end('desk')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'repo', 'gc')
    expect([await cat('desk', named), await cat('desk', old)]).to.deep.equal(['named', 'old'])

    await mesh.run('laptop')
    await held(next)
    await unpinned(named)
    await mesh.did('desk', 'pin', 'update', old, next)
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

  it('keeps the member with its only copy from being removed, unless that is lost', async () => {
    await add('nas', 'only', 'only here', '--rmin', '1', '--rmax', '1', '--wait')
    const { stderr } = await mesh.kairos('desk', 'member', 'rm', 'nas')
    expect(stderr).to.include('E_MEMBER_ONLY_COPY').and.include('only').and.include('--lost')
    await mesh.succeeds('desk', 'member', 'rm', 'nas', '--lost')
  })
})
