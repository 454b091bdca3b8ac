import { expect } from 'chai'
import { readFile } from 'node:fs/promises'
import { parseCheckpoint, parseCid, verifyExport } from '../../node/app/library/verify.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'
import { untilAttested, untilRecovered } from '../helpers/chain/recovered-mesh.ts'

describe('the chain of one operator', () => {
  let mesh: Operators
  const did = (name: string, ...args: string[]) => mesh.stage.did(name, args)

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['one'], 100)
    await mesh.runApart('one')
    for (const [name, role] of [
      ['two', 'full'],
      ['three', 'full'],
      ['lamp', 'light'],
    ] as const) {
      await mesh.join(name, 'one', role)
      await mesh.run(name)
    }
    await untilAttested(mesh, 'two', 'one', 3)
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('continues when the cell removes its only validator, which was killed', async () => {
    await mesh.kill('one')
    await eventually('it is removed', async () => (await mesh.stage.kairos('two', ['members', 'rm', 'one'])).code === 0)
    const { checkpoint } = await untilRecovered(mesh, 1, ['two', 'three', 'lamp'])
    const file = mesh.stage.path('export')
    await did('three', 'epoch', 'export', 'latest', '-o', file)
    expect(await did('three', 'epoch', 'verify', file)).to.match(/break: +the chain halted/)
    const trust = { mesh: parseCid((await mesh.status('two'))!.meshId), now: Date.now() }
    const bytes = await readFile(file)
    expect(() => verifyExport(bytes, trust))
      .to.throw()
      .with.property('code', 'E_LIGHT_RECOVERY')
    const { recoveries } = verifyExport(bytes, { ...trust, checkpoint: parseCheckpoint(checkpoint) })
    expect(recoveries.map(({ acceptedBy }) => acceptedBy)).to.deep.equal(['checkpoint'])
  })
})
