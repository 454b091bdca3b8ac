import { expect } from 'chai'
import { RealCell } from '../helpers/cell/cell.ts'
import { Checkout } from '../helpers/checkout.ts'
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

describe('the limit on voters in a half-upgraded cell', () => {
  let old: Checkout | undefined
  let cell: RealCell | undefined
  after(async () => {
    await cell?.close()
    await old?.remove()
  })

  it('names the member to upgrade, and keeps a new node as a learner after the upgrade', async function () {
    this.timeout(600_000)
    old = await Checkout.of('754b92c')
    if (old === undefined) return this.skip()
    cell = await RealCell.open({ apart: true })
    const { stage } = cell
    await cell.found('a', {}, '--no-summaries')
    await cell.join('b', 'a')
    const joining = ['join', await cell.ticket('a'), '--name', 'c', '--profile', 'test', '-q']
    await stage.did('c', joining, { bin: old.bin })
    await cell.run('c', { bin: old.bin })
    await cell.voters(3)
    await cell.acquainted()
    const refusal = await stage.did('a', ['cell', 'voters', '3']).then(String, String)
    expect(refusal).to.include('start c with this release')
    await cell.end('c')
    await cell.run('c')
    await eventually('the limit is agreed', () => stage.did('a', ['cell', 'voters', '3']).catch(() => undefined))
    await cell.join('d', 'a')
    await eventually('d is a learner', async () =>
      (await cell!.members('c')).some(({ name, status }) => name === 'd' && status === 'learner'),
    )
    await stage.did('a', ['stable', '--wait', '--timeout', '120s'])
    expect((await cell.status('a')).voters).to.have.length(3)
  })
})
