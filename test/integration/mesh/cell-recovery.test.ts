import { rm } from 'node:fs/promises'
import { expect } from 'chai'
import type { RecoveryPlan } from '../../../node/mesh/cell/recovery/recovery-plan.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a cell that has lost its majority', () => {
  let cell: RealCell
  let cid: string
  let openTicket: string
  let published: { ipns: string; sequence: string }
  const did = (node: string, ...args: string[]) => cell.stage.did(node, args)
  const tried = (node: string, ...args: string[]) => cell.stage.kairos(node, args)

  // The survivor, b, is not the founder and has no right to invite.
  before(async () => {
    cell = await RealCell.of(3)
    const added = await cell.stage.did('b', ['add', '-', '-Q', '--pin', '--name', 'archive'], { input: 'the archive' })
    cid = added.trim()
    await did('b', 'name', 'set', 'site', cid)
    published = await cell.stage.json('b', ['name', 'publish', 'site'])
    await cell.enter(
      'lamp',
      await did('a', 'invite', '--role', 'light', '--allow', 'all', '-q').then((ticket) => ticket.trim()),
    )
    await cell.run('lamp')
    await did('lamp', 'peers', 'connect', cell.address('b'))
    openTicket = await cell.ticket('a')
    await cell.members('b')
    await cell.end('a')
    await cell.end('c')
  })
  after(() => cell.close())

  it('refuses reads with a hint at --stale and cell recover, and answers each of them with --stale', async () => {
    const refused = tried('b', 'pin', 'ls')
    const reads = [
      ['pin', 'ls'],
      ['pin', 'ls', 'archive'],
      ['pin', 'ls', '--all'],
      ['pin', 'status'],
      ['pin', 'status', cid],
      ['pin', 'plan'],
      ['name', 'ls'],
      ['name', 'get', 'site'],
      ['name', 'history', 'site'],
      ['members', 'ls'],
    ]
    for (const read of reads) {
      const { code, stderr } = await tried('b', ...read, '--stale')
      expect([code, stderr], read.join(' ')).to.satisfy(() => code === 0 && stderr.includes('stale: '))
      expect(await cell.stage.json('b', [...read, '--stale']), read.join(' ')).to.include({ stale: true })
    }
    for (const read of [
      ['glyph', 'ls'],
      ['name', 'followed'],
      ['name', 'key', 'site', '-o', '-'],
    ])
      await did('b', ...read, '--stale')
    const exported = await tried('b', 'state', 'export', '--stale')
    expect(
      exported.stdout
        .trim()
        .split('\n')
        .filter((line) => line.includes(cid))
        .map((line) => JSON.parse(line))
        .map(({ type = 'pin', name }) => `${type} ${name}`),
    ).to.have.members(['pin archive', 'name archive', 'name site'])
    expect(exported.stderr).to.include('stale: ')
    expect(await cell.get('b', 'pins?stale=true')).to.include({ stale: true })
    expect(await did('lamp', 'pin', 'ls', '--stale', '-q')).to.include(cid)
    expect((await refused).code).to.equal(5)
    expect((await refused).stderr)
      .to.include('--stale')
      .and.match(/run `kairos .*recover`/)
    await cell.end('lamp')
  })

  it('recovers only a stopped full node, and only after showing what may be lost and asking', async () => {
    expect((await tried('b', 'cell', 'recover', '--yes')).stderr).to.include('E_LOCKED')
    expect((await tried('lamp', 'cell', 'recover', '--yes')).stderr).to.include('E_NOT_IN_ROLE')
    await cell.end('b')
    const { code, stderr } = await tried('b', 'cell', 'recover')
    expect(code).to.equal(128)
    expect(stderr).to.include('May be lost').and.include('second cell').and.include('--yes')
    expect((await tried('b', 'cell', 'recover', '--yes', '--rm', 'nobody')).stderr).to.include('E_MEMBER_UNKNOWN')
    const plan = await cell.stage.json<RecoveryPlan>('b', ['cell', 'recover', '--dry-run'])
    expect(plan).to.deep.include({ generation: 1 })
    expect(plan.leftBehind.map(({ name }) => name)).to.have.members(['a', 'c'])
  })

  it('continues on the survivor with its pins, names and keys, and voids open tickets', async () => {
    await did('b', 'cell', 'recover', '--yes')
    await cell.run('b')
    expect(await cell.status('b')).to.deep.include({ generation: 1, voters: [cell.peerId('b')] })
    expect(await did('b', 'pin', 'ls', '-q')).to.include(cid)
    expect(await did('b', 'cat', '@site')).to.equal('the archive')
    const again = await cell.stage.json<typeof published>('b', ['name', 'publish', 'site'])
    expect(again.ipns).to.equal(published.ipns)
    expect(Number(again.sequence)).to.be.greaterThan(Number(published.sequence) + 1_000_000)
    const late = await tried('late', 'join', openTicket, '--name', 'late', '--at', cell.address('b'))
    expect(late.stderr).to.include('E_TICKET_VOID')
    const { stdout: findings } = await tried('b', 'doctor', '--all')
    expect(findings).to.match(/generation 1 left (a, c|c, a) behind/)
    expect(findings).not.to.include('no peer is connected')
    expect((await tried('b', 'status', '-l')).stdout).not.to.include('no peer is connected')
  })

  it('pauses writes while old members run a second history, until the operator keeps one', async () => {
    for (const name of ['a', 'c']) await cell.run(name)
    const write = (name: string) => tried(name, 'name', 'set', 'site', cid)
    for (const name of ['a', 'b']) {
      await eventually(`${name} pauses`, async () => (await write(name)).stderr.includes('E_CELL_SPLIT'))
      expect(await did(name, 'cat', '@site')).to.equal('the archive')
    }
    await did('b', 'recover', '--keep', 'b', '--yes')
    expect([(await write('b')).code, (await write('a')).code]).to.deep.equal([0, 5])
    for (const name of ['a', 'c']) await cell.end(name)
  })

  it('takes an old member back after cell rejoin, and grows with new ones', async () => {
    await did('b', 'share', 'confirm')
    await did('c', 'cell', 'rejoin', '--yes')
    await cell.run('c')
    await rm(cell.stage.path('a'), { recursive: true })
    await did('b', 'members', 'rm', 'a', '--lost')
    await cell.join('d', 'b')
    await eventually('three voters', async () => (await cell.status('b')).voters.length === 3)
    for (const name of ['c', 'd']) expect(await did(name, 'pin', 'ls', '-q')).to.include(cid)
    expect(await cell.status('d')).to.deep.include({ generation: 1, leftBehind: [] })
  })
})
