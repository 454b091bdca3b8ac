import { expect } from 'chai'
import { Operators } from '../helpers/chain/operators.ts'
import { eventually } from '../helpers/processes.ts'
import { recoveryOf, untilRecovered, untilState } from '../helpers/chain/recovered-mesh.ts'

/** It holds its own content, so a name can stand for it although nobody has added it. */
const CID = 'bafkqaaa'

describe('a chain of three operators, one of which is killed for good', () => {
  let mesh: Operators
  let checkpoint: string
  const kairos = (name: string, ...args: string[]) => mesh.stage.kairos(name, args)
  const did = (name: string, ...args: string[]) => mesh.stage.did(name, args)

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta', 'gamma'], 100)
    await Promise.all([mesh.runApart('alpha'), mesh.run('beta'), mesh.runApart('gamma')])
    await mesh.join('lamp', 'alpha', 'light')
    await mesh.run('lamp')
    await mesh.reach(3, ['alpha', 'beta', 'gamma', 'lamp'])
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('is not recovered while it runs', async () => {
    const { code, stderr } = await kairos('alpha', 'chain', 'recover', '--without', 'gamma')
    expect([code, stderr]).to.satisfy(([exit, text]) => exit === 4 && text.includes('remove-operator'))
  })

  it('halts, and status, doctor and remove-operator name the command', async () => {
    await did('alpha', 'epoch', 'export', 'latest', '-o', mesh.stage.path('old'))
    await mesh.kill('gamma')
    await untilState(mesh, 'alpha', 'halted')
    for (const [args, command] of [
      [['status', '-l'], 'recover` finds the way out'],
      [['doctor', '--all'], 'recover --lost gamma'],
      [['validators', 'move', 'remove-operator', 'gamma'], 'chain recover --without gamma'],
      [['chain', 'recover'], 'chain recover --without gamma'],
    ] as const) {
      const { code, stdout, stderr } = await kairos('alpha', ...args)
      expect(code, args.join(' ')).to.not.equal(0)
      expect((stdout + stderr).replace(/\s+/g, ' '), args.join(' ')).to.include(command)
    }
  })

  it('refuses cells that cannot be removed, and a node that is no full one', async () => {
    for (const [name, cell] of [
      ['alpha', 'alpha'],
      ['alpha', 'nobody'],
      ['lamp', 'gamma'],
    ] as const)
      expect((await kairos(name, 'chain', 'recover', '--without', cell)).code, cell).to.equal(4)
  })

  it('waits for the other operator, can be cancelled, and stays stopped across a kill', async () => {
    expect(await did('alpha', 'chain', 'recover', '--without', 'gamma')).to.include('cell beta')
    await did('alpha', 'chain', 'cancel')
    await untilState(mesh, 'alpha', 'halted')
    await did('alpha', 'chain', 'recover', '--without', 'gamma')
    await mesh.kill('alpha')
    await mesh.runApart('alpha')
    expect(await recoveryOf(mesh, 'alpha')).to.deep.include({ state: 'recovering', without: ['gamma'] })
  })

  it('continues when both have signed, also on a light node and on a node that joins later', async () => {
    await eventually(
      'beta signs',
      async () => (await kairos('beta', 'chain', 'recover', '--without', 'gamma')).code === 0,
    )
    const recovery = await untilRecovered(mesh, 1, ['alpha', 'beta', 'lamp'])
    checkpoint = recovery.checkpoint
    expect(recovery.removed).to.deep.equal(['gamma'])
    expect(recovery.signers.map(({ name }) => name)).to.have.members(['alpha', 'beta'])
    await mesh.join('late', 'beta', 'witness')
    await mesh.run('late')
    await mesh.reach(recovery.height + 3, ['late'])
    const heights = (await mesh.epochs('late', recovery.after + 2)).map(({ height }) => height)
    expect(heights.slice(-3)).to.deep.equal([recovery.after, recovery.height, recovery.height + 1])
    expect((await kairos('late', 'epoch', 'show', String(recovery.height - 1))).stderr).to.include('skipped')
  })

  it('shows the break to verifiers, and old exports still verify', async () => {
    const genesis = ['--genesis', mesh.stage.path('genesis')]
    expect(await did('stranger', 'epoch', 'verify', mesh.stage.path('old'), ...genesis)).to.not.include('recovered')
    for (const height of [checkpoint.split(':')[0]!, 'latest']) {
      await did('beta', 'epoch', 'export', height, '-o', mesh.stage.path(height))
      expect(await did('stranger', 'epoch', 'verify', mesh.stage.path(height), ...genesis)).to.match(
        /break: +the chain halted/,
      )
    }
    await did('beta', 'name', 'set', 'site', CID)
    await eventually('the name is proved', async () => {
      return (await kairos('beta', 'name', 'prove', 'site', '-o', mesh.stage.path('proof'))).code === 0
    })
    expect(await did('stranger', 'name', 'verify', mesh.stage.path('proof'), ...genesis)).to.match(
      /break: +the chain halted/,
    )
  })

  it('tells the operator who returns, whose node follows only with the checkpoint', async () => {
    await mesh.run('gamma')
    const { problem, recoveries } = await untilState(mesh, 'gamma', 'left-behind')
    expect(recoveries).to.deep.equal([])
    expect(problem!.hint).to.include(`kairos chain follow ${checkpoint}`)
    expect((await kairos('gamma', 'chain', 'follow', checkpoint.replace(/^\d+/, '1'))).code).to.equal(4)
    await did('gamma', 'chain', 'follow', checkpoint)
    await untilRecovered(mesh, 1, ['gamma'])
  })

  it('accepts a recovered cell only by a motion', async () => {
    await mesh.end('beta')
    await did('beta', 'cell', 'recover', '--yes')
    await mesh.run('beta')
    const { generation } = await untilState(mesh, 'beta', 'running')
    const attested = async () =>
      (await mesh.validators('alpha')).operators.find(({ cell }) => cell === 'beta')!.attested
    await mesh.reach((await mesh.chain('beta'))!.height + 2, ['alpha'])
    const before = await attested()
    await did('beta', 'name', 'set', 'other', CID)
    await mesh.reach((await mesh.chain('beta'))!.height + 5, ['alpha'])
    expect(await attested()).to.deep.equal(before)
    const { id } = await mesh.stage.json<{ id: string }>('alpha', generation!.motion.split(' ').slice(1))
    await mesh.vote('beta', id, true)
    await eventually('the new generation attests', async () => ((await attested())?.epoch ?? 0) > before!.epoch)
    expect((await recoveryOf(mesh, 'beta'))!.generation).to.equal(null)
  })
})
