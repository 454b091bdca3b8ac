import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a cell that has removed its founder', function () {
  this.timeout(240_000)
  let mesh: Household
  before(async () => {
    mesh = await Household.open()
    await mesh.found('old')
    await mesh.join('new', 'old')
    await mesh.join('laptop', 'old', '--sleeps')
    await mesh.join('sensor', 'old', '--role', 'light', '--allow', 'all')
    await mesh.signers('new', ['old', 'new'])
    await mesh.succeeds('laptop', 'members')
    await mesh.connect('sensor', 'new')
    await mesh.succeeds('new', 'member', 'rm', 'old')
    await mesh.end('old')
    await eventually('the sensor knows it', async () => (await mesh.json('sensor', 'validators')).revoked.length === 1)
  })
  after(() => mesh.close())

  it('keeps the sleeper that the founder admitted, also while no voter can be asked', async () => {
    await mesh.end('sensor')
    await mesh.run('sensor')
    await mesh.connect('sensor', 'new')
    await mesh.connect('laptop', 'sensor')
    await Promise.all([mesh.end('new'), mesh.end('sensor')])
    await mesh.run('sensor')
    await mesh.connect('laptop', 'sensor')
    await mesh.run('new')
  })

  it('lets a sleeper invite only after a grant, and no operators', async () => {
    await mesh.succeeds('laptop', 'members')
    expect((await mesh.kairos('laptop', 'invite')).stderr).to.include('member grant laptop issue')
    await mesh.did('laptop', 'member', 'grant', 'laptop', 'issue')
    await mesh.did('laptop', 'invite')
    expect((await mesh.kairos('laptop', 'invite', '--cell', 'beta')).stderr).to.include('E_TICKET_RIGHTS')
  })

  it('admits an operator through its voter', async () => {
    await mesh.join('beta', 'new', '--cell', 'beta', '--rights', 'issue', 'found')
    await mesh.admit('beta', 'new')
    await mesh.connect('laptop', 'beta')
  })

  it('leaves an operator that it has invited no ticket that other cells would refuse', async () => {
    await mesh.succeeds('beta', 'members')
    const { code, stderr } = await mesh.kairos('beta', 'invite', '--cell', 'gamma')
    expect(code).to.equal(8)
    const [, motion] = /`kairos \S+ \S+ (validator move found \w+)`/.exec(stderr)
    expect(await mesh.did('new', ...motion.split(' ')))
      .to.include('may invite new operators')
      .and.not.include('kairos get')
  })
})
