import { expect } from 'chai'
import { RealCell } from '../helpers/cell/cell.ts'
import { eventually } from '../helpers/processes.ts'

describe('a cell with more full nodes than voters', () => {
  let cell: RealCell
  afterEach(() => cell.close())

  it('keeps the sixth node as a stable learner, which votes once a voter is removed', async function () {
    this.timeout(300_000)
    cell = await RealCell.open()
    await cell.found('a')
    for (const name of ['b', 'c', 'd', 'e']) await cell.join(name, 'a')
    await cell.voters(5)
    await cell.join('f', 'a')
    const statusOfSixth = async () => (await cell.members('a')).find(({ name }) => name === 'f')?.status
    await eventually('f is a learner', async () => (await statusOfSixth()) === 'learner')
    await cell.stage.did('a', ['stable', '--wait', '--timeout', '60s'])
    expect((await cell.setLabel('f', 'a', 'through', 'learner')).ok).to.equal(true)
    expect((await cell.status('a')).voters).to.have.length(5)
    await cell.post('a', 'members/rm', { peer: cell.peerId('e'), reason: 'test' })
    await eventually('f votes', async () => (await statusOfSixth()) === 'voter')
  })
})
