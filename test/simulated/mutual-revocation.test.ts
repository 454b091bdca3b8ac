import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('a cell of two in which each node has given up on the other', function () {
  this.timeout(600_000)
  let mesh: Household
  before(async () => (mesh = await Household.open()))
  after(() => mesh.close())

  const findSplit = async (name) => {
    const { stdout } = await mesh.kairos(name, 'doctor', '--all')
    return stdout.includes('the cell is split') && stdout
  }

  it('says so on both sides, and is mended by the five commands that it advises', async () => {
    await mesh.found('desk')
    await mesh.join('nas', 'desk')
    await mesh.signers('desk', ['desk', 'nas'])
    for (const name of ['nas', 'desk']) {
      await mesh.keepAddress(name)
      await mesh.end(name)
    }
    for (const [name, other] of [
      ['desk', 'nas'],
      ['nas', 'desk'],
    ]) {
      await mesh.did(name, 'recover', '--lost', other, '--yes')
      await mesh.run(name)
      await mesh.succeeds(name, 'kv', 'set', name, 'work')
      await mesh.end(name)
    }
    for (const name of ['desk', 'nas']) await mesh.run(name)
    for (const name of ['desk', 'nas']) {
      await eventually(`${name} reports the split`, () => findSplit(name))
      expect(await findSplit(name)).to.match(/recover --new-key[^]*recover --accept LINE[^]*--keep/)
    }
    expect((await mesh.kairos('nas', 'recover', '--keep', 'desk', '--yes')).stdout).to.include('The cell is split')

    const recover = async (name, ...flags) => {
      const { stdout, stderr } = await mesh.kairos(name, 'recover', ...flags, '--yes', '--json')
      expect(stderr).not.to.include('"error"')
      const report = JSON.parse(stdout)
      expect(report.done).not.to.deep.equal([])
      if (report.isStopped) await mesh.run(name)
      return report
    }
    const first = await recover('desk', '--new-key')
    expect(first.actions).to.deep.include({
      verb: 'recover',
      args: ['--new-key'],
      on: 'nodes',
      names: ['nas'],
      if: 'genuine',
    })
    const second = await recover('nas', '--new-key')
    await recover('desk', '--accept', second.introduction)
    await recover('nas', '--accept', first.introduction, '--keep', 'desk')
    await recover('nas', '--import')

    for (const name of ['desk', 'nas']) {
      for (const key of ['desk', 'nas']) expect(await mesh.did(name, 'kv', 'get', key)).to.include('work')
      await mesh.succeeds(name, 'kv', 'set', 'after', name)
    }
    await mesh.signers('nas', ['desk', 'nas'])
    for (const name of ['desk', 'nas'])
      expect(JSON.parse((await mesh.kairos(name, 'recover', '--dry-run', '--json')).stdout).problems).to.deep.equal([])
  })
})
