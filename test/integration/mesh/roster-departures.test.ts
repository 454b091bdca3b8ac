import { cp } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a founder that has left its cell', function () {
  this.timeout(240_000)
  let mesh: Household
  before(async () => {
    mesh = await Household.open()
    await mesh.found('old')
    await mesh.join('sensor', 'old', '--role', 'light', '--allow', 'all')
    await mesh.join('new', 'old')
    await mesh.signers('new', ['old', 'new'])
    await mesh.connect('sensor', 'new')
    await mesh.end('old')
    await cp(mesh.stage.path('old'), mesh.stage.path('copy'), { recursive: true })
    await mesh.run('old')
    await mesh.leave('old')
    await mesh.did('new', 'kv', 'set', 'later', '1')
  })
  after(() => mesh.close())

  it('has handed its rights to the remaining voter', async () => {
    expect((await mesh.json('new', 'id')).rights).to.deep.equal(['issue', 'found'])
  })

  it('says so when it is started, and neither recovers nor rejoins the cell', async () => {
    for (const args of [['run'], ['cell', 'recover', '--yes'], ['cell', 'rejoin', '--yes']])
      expect((await mesh.kairos('old', ...args)).stderr, args.join()).to.match(
        /E_MEMBER_LEFT: .*this node has left[^]*join\s+TICKET/,
      )
  })

  it('is refused with an earlier copy of its directory, and its generation stops nobody', async () => {
    await mesh.end('new')
    await mesh.did('copy', 'cell', 'recover', '--yes')
    await mesh.run('new')
    await mesh.run('copy')
    for (const member of ['new', 'sensor'])
      await eventually(`${member} refuses it`, async () => (await mesh.dial('copy', member)).includes('E_MEMBER_LEFT'))
    await mesh.join('guest', 'copy', '--role', 'light', '--allow', 'all')
    for (const member of ['new', 'sensor']) expect(await mesh.dial('guest', member)).to.include('E_MEMBER_LEFT')
    await Promise.all([mesh.end('copy'), mesh.end('guest')])
    await mesh.did('new', 'kv', 'set', 'later', '2')
  })

  it('joins again with a new ticket, and can be revoked after it has left again', async () => {
    await mesh.join('old', 'new')
    await mesh.signers('new', ['old', 'new'])
    expect(await mesh.did('old', 'kv', 'get', 'later')).to.include('2')
    await mesh.connect('sensor', 'old')
    await mesh.succeeds('old', 'invite')
    await mesh.leave('old')
    await mesh.did('new', 'member', 'rm', 'old')
    expect(await mesh.did('sensor', 'query', 'roster', '--peer', 'new')).to.match(/revoked .* old$/m)
  })

  it('leaves a successor that admits an operator, whose nodes the whole mesh accepts', async () => {
    await mesh.join('beta', 'new', '--cell', 'beta', '--rights', 'issue', 'found')
    await mesh.connect('beta', 'sensor')
    await mesh.admit('beta', 'new')
    await mesh.join('beta-light', 'beta', '--role', 'light', '--allow', 'all')
    for (const member of ['new', 'sensor']) await mesh.connect('beta-light', member)
  })

  it('leaves a successor that cannot revoke the other operator’s nodes', async () => {
    for (const name of ['beta', 'beta-light'])
      expect((await mesh.kairos('new', 'member', 'rm', name)).stderr).to.include('only a node’s own cell can revoke it')
  })

  it('leaves a successor that can no longer invite to the other operator’s cell', async () => {
    expect((await mesh.kairos('new', 'invite', '--cell', 'beta')).stderr).to.include(
      'only its own nodes can invite nodes into it',
    )
  })

  it('leaves a mesh in which only the inviting cell removes the first node of a cell that is no operator', async () => {
    await mesh.join('gamma', 'new', '--cell', 'gamma')
    await mesh.connect('gamma', 'beta')
    expect((await mesh.kairos('beta', 'member', 'rm', 'gamma')).stderr).to.include(
      'only a node’s own cell can revoke it',
    )
    await mesh.succeeds('new', 'member', 'rm', 'gamma')
    await eventually('beta refuses it', async () => (await mesh.dial('gamma', 'beta')).includes('E_CERT_REVOKED'))
  })
})
