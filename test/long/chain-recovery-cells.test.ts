import { expect } from 'chai'
import { Checkout } from '../helpers/checkout.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'
import { recoveryOf, untilAttested, untilRecovered, untilState } from '../helpers/chain/recovered-mesh.ts'

describe('two operators, one of which loses the majority of its cell', function () {
  this.timeout(600_000)
  let mesh: Operators
  let old: Checkout | undefined

  before(async () => {
    mesh = await Operators.open()
    old = await Checkout.of('5d40c5f')
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(async () => {
    await mesh.close()
    await old?.remove()
  })

  it('recover the halted chain once the other accepts the survivor, and name a released node', async () => {
    // With this weight, one of beta's two validators has more than a third of the power.
    await mesh.found(['alpha', 'beta'], 100, ['beta=3'], '--arithmetic', 'reports')
    await Promise.all([mesh.run('alpha'), mesh.run('beta')])
    await mesh.join('second', 'beta', 'full')
    await mesh.run('second')
    await untilAttested(mesh, 'alpha', 'beta', 2)
    await mesh.join('released', 'alpha', 'witness')
    const released = old && (await mesh.stage.runApart('released', [], { bin: old.bin }))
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
    const { height } = await untilRecovered(mesh, 1, ['alpha', 'second'])
    await untilAttested(mesh, 'alpha', 'beta', 1)
    if (released === undefined) return
    expect((await recoveryOf(mesh, 'alpha'))!.needUpgrade.map(({ name }) => name)).to.deep.equal(['released'])
    await released.stop()
    await mesh.run('released')
    await mesh.reach(height + 3, ['released'])
  })
})
