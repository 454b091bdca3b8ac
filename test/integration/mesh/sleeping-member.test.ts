import { expect } from 'chai'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a laptop that sleeps', function () {
  this.timeout(180_000)
  this.bail(true)
  let cell: RealCell
  before(async () => void (cell = await RealCell.open()))
  after(() => cell.close())

  const did = (node: string, ...args: string[]) => cell.stage.did(node, args)
  const json = (node: string, ...args: string[]) => cell.stage.json(node, args)
  const tried = (node: string, ...args: string[]) => cell.stage.kairos(node, args)
  const path = (...names: string[]) => cell.stage.path(...names)
  const onChain = async (node: string) =>
    (await json(node, 'validators')).operators[0].members.map(({ peerId }) => peerId)
  async function pinned(node: string, text: string, ...flags: string[]): Promise<string> {
    await writeFile(path('file'), text)
    return (await did(node, 'add', '-Q', path('file'), '--pin', '--wait', ...flags)).trim()
  }
  async function decidesAlone(node: string): Promise<void> {
    await did(node, 'kv', 'set', 'key', node)
    const { height } = (await json(node, 'status')).chain
    await did(node, 'validator', 'move', 'policy', 'maxValidators=6')
    await eventually('an epoch follows', async () => (await json(node, 'status')).chain.height > height)
  }

  it('joins without a vote, where an ordinary invitation warns of two voters', async () => {
    await cell.found('desk')
    expect((await tried('desk', 'invite')).stderr).to.match(/two voters[^]*invite --sleeps/)
    expect((await tried('desk', 'invite', '--sleeps', '--role', 'light')).stderr).to.include('E_INVALID_INPUT')
    const { stdout, stderr } = await tried('desk', 'invite', '--sleeps')
    expect(stderr).not.to.include('two voters')
    await cell.enter('laptop', stdout.trim())
    await cell.run('laptop')
    await eventually('it is a learner', async () => /laptop .*sleeps +learner/.test(await did('desk', 'members', '-l')))
    await eventually('it takes part in the cell', async () => (await tried('laptop', 'members')).code === 0)
    expect(await did('desk', 'status', '-l')).to.include('1 voter, 1 member that may sleep')
    expect((await tried('desk', 'member', 'sleeps', 'desk')).stderr).to.include('E_MEMBER_LAST')
  })

  it('keeps copies, but never the only one', async () => {
    const holders = async (cid: string) => (await json('desk', 'pin', 'status', cid)).copies.map(({ name }) => name)
    expect(await holders(await pinned('laptop', 'both'))).to.deep.equal(['desk', 'laptop'])
    const single = await pinned('laptop', 'one', '--rmin', '1', '--rmax', '1')
    await did('laptop', 'pin', 'add', single, '--allocations', 'laptop')
    expect(await holders(single)).to.deep.equal(['desk'])
    expect(await onChain('desk')).to.deep.equal([cell.peerId('desk')])
    expect((await tried('laptop', 'doctor')).code).to.equal(0)
  })

  it('has its changes of a folder on the desk when it closes', async () => {
    await mkdir(path('notes'))
    await writeFile(path('notes', 'list'), 'first')
    await did('laptop', 'folder', 'add', path('notes'), '--key-file', path('key'))
    await did('laptop', 'folder', 'share', 'notes', 'desk')
    await did('laptop', 'folder', 'status', 'notes', '--wait')
    await writeFile(path('notes', 'list'), 'second')
    await did('laptop', 'folder', 'status', 'notes', '--wait')
    await cell.end('laptop')
    await did('desk', 'folder', 'join', 'notes', path('desk-notes'))
    await did('desk', 'folder', 'status', 'notes', '--wait')
    expect(await readFile(path('desk-notes', 'list'), 'utf8')).to.equal('second')
  })

  it('stops nothing and raises no alarm while it is away', async () => {
    await decidesAlone('desk')
    const cid = await pinned('desk', 'meanwhile')
    expect((await json('desk', 'pin', 'status', cid)).copies[1]).to.include({ status: 'remote', sleeps: true })
    await writeFile(path('heat.csv'), 'time,value\n2026-01-01T00:00Z,20\n2026-01-01T01:00Z,21\n')
    await did('desk', ...'signal add heat --push --level --slot 1h --keep 1d'.split(' '))
    await did('desk', 'signal', 'import', 'heat', path('heat.csv'), '--column', 'value', '--time-column', 'time')
    expect(await did('desk', ...'signal erase heat --to 2026-01-01T00:30Z --yes'.split(' '))).to.include('erased 1 ')
    await did('desk', 'name', 'set', 'site', cid)
    await did('desk', 'name', 'publish', 'site')
    const doctor = await tried('desk', 'doctor', '--all')
    expect(doctor.stdout).to.match(/^ok +ipns/m)
    expect([doctor.code, doctor.stdout.includes('laptop')], doctor.stdout).to.deep.equal([0, false])
    expect(await did('desk', 'alerts')).not.to.include('laptop')
    await did('desk', 'stable', '--wait')
    await did('desk', 'stable', '--without', 'desk', '--allow-pause', '--dry-run')
    await cell.run('laptop')
    await eventually('it fetches what it lacks', async () => (await json('desk', 'pin', 'status', cid)).pinned === 2)
    const segment = (await json('desk', 'pin', 'ls', '--features')).pins.find(
      ({ name }) => name === 'readings/heat/desk.parquet',
    ).cid
    await eventually('it has the readings', async () => (await json('desk', 'pin', 'status', segment)).pinned === 2)
    await did('desk', 'signal', 'rm', 'heat')
  })

  it('lists and restores the versions that it has, without a quorum', async () => {
    await did('laptop', 'folder', 'status', 'notes', '--wait')
    const { versions, stale } = await json('laptop', 'folder', 'history', 'notes')
    expect(stale).to.equal(undefined)
    const isFetched = async () => (await json('desk', 'folder', 'status', 'notes')).copies?.holders === 2
    await eventually('both have the folder', isFetched)
    await cell.end('desk')
    await cell.end('laptop')
    await cell.run('laptop')
    expect(await json('laptop', 'folder', 'history', 'notes')).to.deep.include({ versions, stale: true })
    const said = await did('laptop', 'folder', 'restore', 'notes', '--at', versions[1].at, '--to', path('old'))
    expect(said).to.include('The home cell did not answer')
    expect(await readFile(path('old', 'list'), 'utf8')).to.equal('first')
    await rm(path('notes', 'list'))
    await did('laptop', 'folder', 'restore', 'notes')
    expect(await readFile(path('notes', 'list'), 'utf8')).to.equal('second')
    await cell.run('desk')
    await cell.leader()
  })

  it('changes places with the founder, which was the only validator', async () => {
    expect(await did('desk', 'member', 'always-on', 'laptop')).to.include('two voters')
    await eventually('both are on the chain', async () => (await onChain('desk')).length === 2)
    await did('desk', 'member', 'sleeps', 'desk')
    expect(await onChain('desk')).to.deep.equal([cell.peerId('laptop')])
    await cell.end('desk')
    await decidesAlone('laptop')
    const doctor = await tried('laptop', 'doctor', '--all')
    expect(doctor.code, doctor.stdout).to.equal(0)
  })
})
