import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a mesh that uses TLS', function () {
  this.timeout(240_000)
  let home: Household
  const isCalled = (at: string, name: string) =>
    eventually(`${at} calls itself ${name}`, async () => (await home.json(at, 'status')).name === name)
  const sees = (at: string, name: string) =>
    eventually(`${at} sees ${name}`, async () => (await home.did(at, 'peers')).includes(name))

  before(async () => {
    home = await Household.open()
    await home.did('one', 'init', '--name', 'one', '--profile', 'test')
    await home.did('one', 'config', 'set', 'kairos.omega', '3')
    await home.did('one', 'config', 'set', 'security.transport', 'tls')
    await home.run('one')
    await home.join('site', 'one', '--role', 'light')
  })
  after(() => home.close())

  it('gives a joining node its transport and its rhythm', async () => {
    expect(await home.did('site', 'config', 'get', 'security.transport')).to.include('tls')
    expect((await home.did('site', 'config', 'get', 'kairos.omega')).trim()).to.equal('3')
    await sees('site', 'one')
  })

  it('shows the new names of a founder and of a light node on both', async () => {
    expect(await home.did('one', 'member', 'rename', 'one', 'cellar')).to.include('one is now called cellar')
    expect((await home.json('one', 'members')).members.map(({ name }) => name)).to.deep.equal(['cellar'])
    await home.did('one', 'member', 'rename', 'site', 'roof')
    await Promise.all([isCalled('one', 'cellar'), sees('one', 'roof')])
    await Promise.all([isCalled('site', 'roof'), sees('site', 'cellar')])
  })

  it('refuses a name that is taken, a node that is unknown and a light node’s command', async () => {
    const refusal = async (at: string, ...names: string[]) =>
      (await home.kairos(at, 'member', 'rename', ...names)).stderr
    expect(await refusal('one', 'roof', 'CELLAR')).to.include('already called CELLAR')
    expect(await refusal('one', 'site', 'other')).to.include('site is not a node of the cell')
    expect(await refusal('site', 'roof', 'other')).to.include('a light node cannot rename')
  })

  it('keeps the new name of a node that joins again, although another node has its first name', async () => {
    await home.did('one', 'member', 'rename', 'cellar', 'site')
    await home.end('site')
    await home.join('site', 'one', '--role', 'light')
    await Promise.all([isCalled('site', 'roof'), sees('one', 'roof')])
  })

  it('tells a joining node of other members, so that it finds them while its inviter is off', async () => {
    await home.join('laptop', 'one', '--sleeps')
    await home.succeeds('laptop', 'members')
    const ticket = (await home.did('one', 'invite', '--role', 'light', '-q')).trim()
    await home.did('late', 'join', ticket, '--name', 'late', '--profile', 'test')
    await Promise.all([home.end('one'), home.end('site')])
    await home.run('late')
    await sees('late', 'laptop')
  })

  it('has a sleeping member that stops naming a leader that is off', async () => {
    const status = async () => JSON.parse((await home.kairos('laptop', 'status', '--json')).stdout)
    await eventually('it names none', async () => (await status()).cells[0].leader === null)
  })
})
