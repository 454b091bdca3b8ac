import { expect } from 'chai'
import { rm } from 'node:fs/promises'
import { Operators } from '../helpers/chain/operators.ts'
import { untilAttested, untilRecovered, untilState } from '../helpers/chain/recovered-mesh.ts'

describe('the chain of one operator, through three accidents in a row', function () {
  this.timeout(600_000)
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

  it('is reported as halted by the nodes that are left, until they remove its validator', async () => {
    await mesh.kill('one')
    const { problem } = await untilState(mesh, 'two', 'halted')
    expect(problem!.hint).to.include('`kairos recover` finds the way out')
    expect((await mesh.stage.kairos('two', ['status'])).code).to.equal(5)
    await did('two', 'members', 'rm', 'one', '--lost')
    await untilRecovered(mesh, 1, ['two', 'three', 'lamp'])
  })

  it('continues after cell recover on a node that was no validator', async () => {
    await Promise.all([mesh.end('two'), mesh.end('three')])
    await did('three', 'cell', 'recover', '--yes')
    await mesh.run('three')
    await did('three', 'share', 'confirm')
    await untilRecovered(mesh, 2, ['three', 'lamp'])
  })

  it('continues above all that it has signed when the validator is restored and has lost its epochs', async () => {
    const backup = mesh.stage.path('backup')
    await did('three', 'backup', '-o', backup)
    await mesh.reach((await mesh.chain('three'))!.height + 5, ['lamp'])
    const { height } = (await mesh.chain('three'))!
    await mesh.end('three')
    await did('three', 'restore', backup, '--yes')
    await rm(mesh.stage.path('three', 'mesh'), { recursive: true })
    await mesh.run('three')
    await did('three', 'share', 'confirm')
    expect((await untilRecovered(mesh, 1, ['three', 'lamp'])).height).to.be.above(height)
  })
})
