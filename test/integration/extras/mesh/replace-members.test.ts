import { expect } from 'chai'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('a cell that has removed a member whose signature the chain needs', () => {
  let mesh: Operators
  before(async () => void (mesh = await Operators.open()))
  after(() => mesh.close())

  const beta = async () => (await mesh.validators('alpha')).operators.find(({ cell }) => cell === 'beta')!
  const rounds = async () => (await mesh.chain('beta'))?.counters.rounds ?? 0
  const doctor = async () => (await mesh.stage.kairos('beta', ['doctor', '--json'])).stdout

  it('counts again after the motion that doctor plans, without a new generation', async function () {
    this.timeout(180_000)
    await mesh.found(['alpha', 'beta'], 200)
    await Promise.all([mesh.run('alpha'), mesh.run('beta')])
    await mesh.join('second', 'beta', 'full')
    await mesh.run('second')
    await eventually('the chain has both members', async () => (await beta()).members.length === 2)

    // The member is removed while the chain is halted, and any signatures of its departure are lost in a restart.
    await mesh.end('alpha')
    // A block with them would outlast the restart, so beta must propose first. Its count of rounds begins at a start.
    await mesh.end('beta')
    await mesh.run('beta')
    await eventually('beta has begun the halted epoch', async () => (await rounds()) > 0)
    await eventually('the cell has a quorum', async () => (await mesh.stage.kairos('beta', ['members'])).code === 0)
    const { peerId } = await mesh.stage.json('beta', ['member', 'rm', 'second'])
    await mesh.end('second')
    await mesh.end('beta')
    await Promise.all([mesh.run('alpha'), mesh.run('beta')])
    await eventually('doctor prints the plan', async () =>
      /Its plan: Move that the cell \S+ goes on with/.test(await doctor()),
    )
    const line = await eventually('the motion is moved', async () => {
      const { stdout } = await mesh.stage.kairos('beta', ['recover', '--yes', '--json'])
      return stdout !== '' && JSON.parse(stdout).line
    })
    await mesh.stage.did('alpha', ['recover', '--accept', line, '--yes'])

    await eventually('the cell attests its revocation', async () =>
      (await mesh.validators('alpha')).revoked.some((row) => row.peerId === peerId),
    )
    expect((await beta()).members).to.have.length(1)
    expect(await doctor()).not.to.include('still needs the signatures')
    expect(await mesh.stage.json('beta', ['cell', 'status'])).to.include({ generation: 0 })
  })
})
