import { expect } from 'chai'
import { clockOff } from '../../helpers/cell/cell-faults.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { untilRecovered } from '../../helpers/chain/recovered-mesh.ts'

const PROFILE = ['--profile', 'test', '-q']
const DAY_MINUTES = 1440

describe('a node that is started once with its clock far ahead', () => {
  let stage
  let expiring
  const pin = async (text) => (await stage.did('one', ['add', '-Q', '-', '--pin'], { input: text })).trim()
  const finding = async (name = 'clock') => {
    const { stdout } = await stage.kairos('one', ['doctor', '--json'])
    return JSON.parse(stdout).findings.find(({ check }) => check === name)
  }
  const ticket = async () => (await stage.did('one', ['invite', '-q'])).trim()
  const nextEpoch = async () => {
    const { height } = (await stage.json('one', ['status'])).chain
    await pin(`after epoch ${height}`)
    await eventually('there is a new epoch', async () => (await stage.json('one', ['status'])).chain.height > height)
  }
  const verifiesLatest = async () => {
    await stage.did('one', ['epoch', 'export', 'latest', '-o', stage.path('epoch')])
    await stage.did('one', ['epoch', 'verify', stage.path('epoch')])
  }

  beforeEach(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    const node = await stage.run('one')
    await stage.did('one', ['validators', 'move', 'policy', 'epochMs=200ms', 'idleEpochMs=200ms'])
    expiring = await pin('for a month')
    await stage.did('one', ['pin', 'add', expiring, '--for', '30d'])
    await node.stop()
  })
  afterEach(() => stage.close())

  it('expires nothing, says so, and is unharmed when the clock is right again', async () => {
    const ahead = await stage.runApart('one', [], { env: clockOff(365 * DAY_MINUTES) })
    await nextEpoch()
    expect((await finding()).message).to.include('jumped 365 days ahead')
    expect(await finding('chain clock')).to.include({ ok: true })
    expect((await stage.kairos('one', ['invite'])).stderr).to.match(/E_CLOCK_UNTRUSTED[^]*time trust/)
    await ahead.stop()

    await stage.run('one')
    await stage.did('one', ['pin', 'status', expiring])
    expect(await finding()).to.include({ ok: true })
    await verifiesLatest()
    await stage.did('two', ['join', await ticket(), '--name', 'two', ...PROFILE])
  })

  it('undoes a jump that the operator has wrongly confirmed', async () => {
    const ahead = await stage.runApart('one', [], { env: clockOff(10 * DAY_MINUTES) })
    expect(await stage.did('one', ['time', 'trust'])).to.include('10 days')
    await nextEpoch()
    const early = await ticket()
    await ahead.stop()

    await stage.run('one')
    expect((await finding()).remedy).to.include('time reset')
    expect((await stage.kairos('one', ['invite'])).stderr).to.include('E_CLOCK_AHEAD')
    expect(await stage.did('one', ['time', 'reset'])).to.match(
      /cell’s time went back by 10 days[^]*chain’s time went back by 10 days[^]*new journal/,
    )
    await nextEpoch()
    await verifiesLatest()
    const { meshId } = await stage.json('one', ['status'])
    expect(await stage.did('stranger', ['epoch', 'verify', stage.path('epoch'), '--genesis', meshId])).to.match(
      /break:/,
    )
    for (const name of ['clock', 'chain clock']) expect(await finding(name)).to.include({ ok: true })
    const { addresses } = await stage.json('one', ['id'])
    const refused = await stage.kairos('late', ['join', early, '--at', addresses[0], '--name', 'late', ...PROFILE])
    expect(refused.stderr).to.include('E_TICKET_')
    await stage.did('two', ['join', await ticket(), '--name', 'two', ...PROFILE])
  })

  it('trusts the jump when a member of its cell has the same time', async () => {
    const one = await stage.run('one')
    await stage.did('two', ['join', await ticket(), '--name', 'two', ...PROFILE])
    await one.stop()
    const env = clockOff(20 * DAY_MINUTES)
    await stage.runApart('one', [], { env })
    const { addresses } = await stage.json('one', ['id'])
    await stage.runApart('two', [], { env: { ...env, KAIROS_NETWORK_BOOTSTRAP: addresses.join(',') } })
    await eventually('the clock is trusted', async () => (await stage.json('one', ['time'])).jumpMs === 0)
  })
})

describe('two operators, the larger of which had its clock a day ahead', () => {
  const NAMES = ['alpha', 'beta']
  let mesh
  before(async () => (mesh = await Operators.open()))
  after(() => mesh.close())

  it('bring the time of the chain back when both ask, although it goes on without the first', async () => {
    await mesh.found(NAMES, 100, ['beta=3'])
    await mesh.runApart('beta', clockOff(DAY_MINUTES))
    await mesh.run('alpha')
    await mesh.reach(3, NAMES)
    await mesh.end('beta')
    await mesh.run('beta')
    await mesh.reach((await mesh.chain('beta')).height + 2, NAMES)

    expect(await mesh.stage.did('alpha', ['time', 'reset'])).to.include('each operator runs `kairos chain recover`')
    expect(await mesh.stage.did('alpha', ['chain', 'recover'])).to.include('cell beta')
    await mesh.reach((await mesh.chain('beta')).height + 5, NAMES)
    await mesh.stage.did('beta', ['chain', 'recover'])
    await untilRecovered(mesh, 1, NAMES)
    const [file, genesis] = [mesh.stage.path('epoch'), mesh.stage.path('genesis')]
    await mesh.stage.did('alpha', ['epoch', 'export', 'latest', '-o', file])
    expect(await mesh.stage.did('stranger', ['epoch', 'verify', file, '--genesis', genesis])).to.include('break:')
  })
})
