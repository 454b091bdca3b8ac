import { expect } from 'chai'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'
import { untilAttested, untilRecovered, untilState } from '../helpers/chain/recovered-mesh.ts'

describe('two operators, one of which loses the majority of its cell', function () {
  this.timeout(600_000)
  let mesh: Operators

  before(async () => {
    mesh = await Operators.open()
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('recover the halted chain once the other accepts the survivor', async () => {
    // With this weight, one of beta's two validators has more than a third of the power.
    await mesh.found(['alpha', 'beta'], 100, ['beta=3'])
    await Promise.all([mesh.run('alpha'), mesh.run('beta')])
    await mesh.join('second', 'beta', 'full')
    await mesh.run('second')
    await untilAttested(mesh, 'alpha', 'beta', 2)
    await mesh.reach((await mesh.chain('alpha'))!.height + 3, ['second'])
    await mesh.end('beta')
    await mesh.end('second')
    await mesh.stage.did('second', ['cell', 'recover', '--yes'])
    await mesh.run('second')
    await untilState(mesh, 'second', 'halted')
    await eventually(
      'the survivor asks',
      async () => (await mesh.stage.kairos('second', ['chain', 'recover'])).code === 0,
    )
    const refused = await mesh.stage.kairos('alpha', ['chain', 'recover'])
    expect(refused.code).to.equal(5)
    expect(refused.stdout).to.include('--accept')
    await mesh.stage.did('alpha', ['chain', 'recover', '--accept', 'second'])
    await untilRecovered(mesh, 1, ['alpha', 'second'])
    await untilAttested(mesh, 'alpha', 'beta', 1)
  })
})
