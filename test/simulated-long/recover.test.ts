import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('kairos recover in a household that shares its mesh with a friend', function () {
  this.timeout(300_000)
  let mesh: Household
  const generation = async (name) => JSON.parse((await mesh.kairos(name, 'cell', 'status', '--json')).stdout).generation
  const chain = async (name) => JSON.parse((await mesh.kairos(name, 'chain', 'status', '--json')).stdout)

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--sleeps')
    await mesh.join('tablet', 'desk', '--sleeps')
    await mesh.join('friend', 'desk', '--cell', 'friend', '--rights', 'issue')
    await mesh.admit('friend', 'desk')
    await mesh.signers('laptop', ['desk', 'friend'])
    await mesh.succeeds('tablet', 'kv', 'set', 'kept', 'precious')
    await mesh.succeeds('laptop', 'kv', 'get', 'kept')
    await mesh.connect('laptop', 'friend')
    await mesh.connect('laptop', 'tablet')
  })
  after(() => mesh.close())

  it('asks the cell from a stopped node, and changes nothing while the leader answers', async () => {
    await mesh.end('tablet')
    expect(await mesh.json('tablet', 'recover', '--yes')).to.deep.include({ done: [], problems: [], isStopped: true })
    const { code, stderr } = await mesh.kairos('laptop', 'recover', '--lost', 'desk', '--yes')
    expect([code, stderr.includes('desk is connected')]).to.deep.equal([4, true])
  })

  it('continues the cell on the laptop after a confirmation, and the chain when the friend accepts the line', async () => {
    await mesh.end('desk')
    await eventually('status points to the command', async () =>
      (await mesh.kairos('laptop', 'status', '-l')).stdout.includes('`kairos recover`'),
    )
    const { code, stderr } = await mesh.kairos('laptop', 'recover', '--lost', 'desk')
    expect([code, await generation('laptop')]).to.deep.equal([128, 0])
    expect(stderr, stderr).to.include('Start a new generation').and.include('What may be lost')

    const [, line] = /kairos recover --accept (\S+)/.exec(
      await mesh.did('laptop', 'recover', '--lost', 'desk', '--yes'),
    )
    await mesh.run('laptop')
    await mesh.connect('laptop', 'friend')
    expect(await mesh.did('laptop', 'kv', 'get', 'kept')).to.include('precious')
    expect((await chain('friend')).recoveries).to.have.length(0)
    await mesh.did('friend', 'recover', '--accept', line, '--yes')
    await mesh.signers('friend', ['laptop', 'friend'])
    expect((await chain('friend')).recoveries).to.have.length(1)
    expect((await mesh.json('friend', 'recover', '--accept', line, '--yes')).done).to.deep.equal([])
  })

  it('has the right to invite operators without a further line', async () => {
    await eventually('it has the right', async () => (await mesh.json('laptop', 'id')).rights.includes('found'))
  })

  it('brings the tablet into the new generation', async () => {
    await mesh.did('laptop', 'share', 'confirm')
    await mesh.did('tablet', 'recover', '--yes')
    await mesh.run('tablet')
    await mesh.succeeds('tablet', 'kv', 'set', 'back', '1')
    expect(await generation('tablet')).to.equal(1)
  })
})

describe('kairos recover beside a stolen leader', function () {
  this.timeout(300_000)
  let mesh: Household
  before(async () => void (mesh = await Household.open()))
  after(() => mesh.close())

  it('starts a generation only when the leader is named as stolen, and shuts the thief out', async () => {
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--sleeps')
    await mesh.succeeds('laptop', 'kv', 'set', 'kept', 'precious')
    expect((await mesh.json('laptop', 'recover', '--yes')).done).to.deep.equal([])
    await mesh.did('laptop', 'recover', '--stolen', 'desk', '--yes')
    await mesh.run('laptop')
    await mesh.succeeds('laptop', 'kv', 'set', 'after', '1')
    expect(await mesh.json('laptop', 'cell', 'status')).to.include({ generation: 1 })
    expect(await mesh.did('laptop', 'kv', 'get', 'kept')).to.include('precious')
    expect(await mesh.dial('laptop', 'desk')).to.include('E_CERT_REVOKED')
  })
})
