import { expect } from 'chai'
import { readdir, rm } from 'node:fs/promises'
import { Household } from '../../helpers/cell/household.ts'
import { document } from '../../helpers/processes.ts'

// The accidents that must wait for absent members are in test/simulated-long/recover.test.ts.
describe('kairos recover while the leader runs', function () {
  this.timeout(300_000)
  let mesh: Household
  let backup: string

  before(async () => {
    mesh = await Household.open()
    backup = mesh.stage.path('laptop.backup')
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--sleeps')
    await mesh.succeeds('laptop', 'kv', 'set', 'kept', 'precious')
    await mesh.did('laptop', 'backup', '-o', backup)
  })
  after(() => mesh.close())

  it('restores no backup in an empty directory, and names the members that answer', async () => {
    const { code, stderr } = await mesh.kairos('new', 'recover', '--backup', backup, '--yes')
    expect(stderr)
      .to.match(/still run.*desk/)
      .and.match(/still run.*laptop/)
    expect(code).to.equal(4)
    expect(await readdir(mesh.stage.path('new')).catch(() => [])).not.to.include('node.key')
  })

  it('replaces a damaged database, journal, cell and chain in one run', async () => {
    await mesh.end('laptop')
    for (const store of ['db', 'memory', 'cell/log', 'mesh/chain'])
      for (const name of await readdir(mesh.stage.path('laptop', store)))
        if (name.startsWith('MANIFEST')) await rm(mesh.stage.path('laptop', store, name))
    expect((await mesh.json('laptop', 'recover', '--yes')).done).to.have.length(4)
    await mesh.run('laptop')
    await mesh.succeeds('laptop', 'kv', 'get', 'kept')
    expect(await mesh.json('laptop', 'cell', 'status')).to.include({ generation: 0 })
  })

  it('does not mistake another node at an old address for a member, and revokes a stolen one after the restore', async () => {
    await mesh.end('laptop')
    mesh.move('stranger', 'laptop')
    await mesh.found('stranger')
    await mesh.did('new', 'recover', '--backup', backup, '--stolen', 'desk', '--yes')
    await mesh.run('new')
    await mesh.succeeds('new', 'kv', 'set', 'after', '1')
    expect(await mesh.did('new', 'kv', 'get', 'kept')).to.include('precious')
    const { cell } = await document(mesh.stage.path('new'), 'recovery')
    expect(cell.members.find(({ name }) => name === 'desk')).to.include({ status: 'revoked' })
  })
})
