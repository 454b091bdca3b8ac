import { expect } from 'chai'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { scriptOf } from '../../../helpers/compute/agent-scripts.ts'
import { eventually } from '../../../helpers/processes.ts'

const MESSAGES = 120
const WORKER = scriptOf(`export default {
  keep: (n, me) => void (me.state.kept = [...(me.state.kept ?? []), n]),
  kept: (_, me) => me.state.kept ?? [] }`)

describe('a collective that scales by itself', () => {
  let cell: RealCell
  let [lost, via] = ['', '']
  const did = (...args: string[]) => cell.stage.did(via, args)
  const pool = async () => (await cell.get(via, 'collectives')).collectives[0]
  const send = (n: number) => cell.post(via, 'collectives/send', { name: 'pool', method: 'keep', arg: n, id: `m${n}` })
  const all = Array.from({ length: MESSAGES }, (_, n) => n)
  async function kept() {
    const { answer } = await cell.post(via, 'collectives/ask', { name: 'pool', method: 'kept' })
    return answer?.flat().sort((a, b) => a - b)
  }

  before(async () => {
    cell = await RealCell.of(3, { apart: true })
    lost = await cell.leader()
    via = cell.names.find((name) => name !== lost)
    await cell.post(via, 'collectives/start', { name: 'pool', count: 1, script: WORKER })
  })
  after(() => cell?.close())

  it('keeps its queue through the loss of the leader, and handles each message once', async () => {
    await did('collective', 'autoscale', 'pool', '--max', '1')
    await did('agent', 'pause', 'pool.0')
    await Promise.all(all.map(send))
    expect((await pool()).scaling).to.include({ active: 1, waiting: MESSAGES })
    expect((await cell.stage.kairos(via, ['collective', 'autoscale', 'pool', '--off'])).stderr).to.include('still wait')
    await did('collective', 'autoscale', 'pool', '--max', '9', '--per-member', '5')
    await cell.kill(lost)
    await cell.leader()
    await did('agent', 'resume', 'pool.0')
    expect(await send(7)).to.include({ isRepeated: true })
    await eventually('nothing waits', async () => (await pool()).scaling.waiting === 0, 90_000)
    await eventually('it has nine members', async () => (await pool()).members === 9, 90_000)
    expect(await kept()).to.deep.equal(all)
  })

  it('spreads its members again when the lost node returns, and they keep their state', async () => {
    const onLost = async () =>
      (await cell.get(via, 'agents?collective=pool')).agents.filter(({ node }) => node === lost).length
    expect(await onLost()).to.equal(0)
    await cell.run(lost)
    await eventually('it has a third of them', async () => (await onLost()) === 3, 90_000)
    expect(await kept()).to.deep.equal(all)
  })

  it('shrinks to its lower bound without losing state, and is not scaled by hand meanwhile', async () => {
    expect((await cell.stage.kairos(via, ['collective', 'scale', 'pool', '2'])).stderr).to.include('--off')
    await eventually('one member is active', async () => (await pool()).scaling.active === 1, 90_000)
    expect(await kept()).to.deep.equal(all)
  })

  it('wakes a resting member for a single message when the active one is paused', async () => {
    await did('agent', 'pause', 'pool.0')
    await did('collective', 'send', 'pool', 'kept')
    await eventually('nothing waits', async () => (await pool()).scaling.waiting === 0, 90_000)
    await did('agent', 'resume', 'pool.0')
    expect(await did('collective', 'autoscale', 'pool', '--off')).to.equal('pool has 9 members\n')
  })

  it('takes its queue along when it is removed', async () => {
    await did('collective', 'scale', 'pool', '1')
    await did('collective', 'autoscale', 'pool', '--max', '1')
    await did('agent', 'pause', 'pool.0')
    await Promise.all(all.map(send))
    await did('collective', 'rm', 'pool')
    await cell.post(via, 'collectives/start', { name: 'pool', count: 1, script: WORKER })
    expect(await pool()).to.not.have.property('scaling')
    expect(await did('collective', 'autoscale', 'pool', '--max', '1')).to.include('waiting messages: 0')
  })
})
