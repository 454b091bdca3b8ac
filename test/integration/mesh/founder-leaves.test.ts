import { expect } from 'chai'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a founder that leaves as soon as a second node has joined', function () {
  this.timeout(180_000)
  let cell: RealCell
  before(async () => void (cell = await RealCell.open()))
  after(() => cell.close())

  it('hands over a chain without a break, and the other node is ready', async () => {
    const { stage } = cell
    await cell.found('old')
    const { meshId } = await stage.json('old', ['id'])
    await cell.enter('new', await cell.ticket('old'))
    await Promise.all([
      cell.run('new'),
      eventually('it has left', async () => (await stage.kairos('old', ['leave', '--yes'])).code === 0),
    ])
    const onChain = async () =>
      (await stage.json('new', ['validators'])).operators[0].members.map(({ peerId }) => peerId)
    await eventually(
      'the chain names the other node alone',
      async () => (await onChain()).join() === cell.peerId('new'),
    )
    await stage.did('new', ['epoch', 'export', 'latest', '-o', stage.path('epoch')])
    expect(await stage.did('nobody', ['epoch', 'verify', stage.path('epoch'), '--genesis', meshId])).to.include('epoch')
    await eventually('it is ready', async () => (await stage.kairos('new', ['status'])).code === 0)
    for (const verb of [['status'], ['peers'], ['query', 'status', '--all']])
      await eventually(`${verb[0]} misses nobody`, async () => !/^(\S+ +)?old /m.test(await stage.did('new', verb)))
  })
})
