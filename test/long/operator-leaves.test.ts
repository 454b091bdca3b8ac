import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('an operator that leaves', function () {
  this.timeout(300_000)
  let mesh: Household

  async function leave(...flags: string[]) {
    const leaving = mesh.kairos('founder', 'leave', '--operator', '--yes')
    let vote: string | undefined
    const isAsked = async () =>
      (vote = /validator vote \w+/.exec((await mesh.kairos('beta', 'doctor', '--all')).stdout)?.[0])
    await eventually('the other operator is asked', isAsked)
    await mesh.did('beta', ...vote!.split(' '), ...flags)
    return leaving
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('founder')
    await mesh.join('beta', 'founder', '--cell', 'beta', '--rights', 'issue')
    await mesh.admit('beta', 'founder')
    await mesh.end('founder')
    await mesh.runApart('founder')
    await mesh.succeeds('founder', 'members')
  })
  after(() => mesh.close())

  it('learns the command from `leave`, and stays if the others refuse', async () => {
    expect((await mesh.kairos('founder', 'leave', '--yes')).stderr).to.include('leave --operator')
    expect((await leave('--no')).stderr).to.include('is still an operator')
  })

  it('stops once they agree, and `doctor` then names the lost seat', async () => {
    expect((await leave()).stdout).to.include('is no longer an operator')
    await mesh.signers('beta', ['beta'])
    await mesh.run('founder')
    const isTold = async () => (await mesh.kairos('founder', 'doctor', '--all')).stdout.includes('has lost its seat')
    await eventually('doctor says so', isTold)
    expect(await mesh.did('founder', 'recover', '--dry-run')).to.include('no longer an operator')
    expect((await mesh.kairos('beta', 'leave', '--operator', '--yes')).stderr).to.include('is the only operator')
  })
})
