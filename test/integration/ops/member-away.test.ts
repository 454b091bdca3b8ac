import { expect } from 'chai'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a cell of three whose founder is away', () => {
  let cell: RealCell
  const doctor = async (name: string) => (await cell.stage.kairos(name, ['doctor', '--all'])).stdout

  before(async () => {
    cell = await RealCell.of(3)
    await cell.end('a')
    await cell.leader()
    await cell.acquainted()
  })
  after(() => cell.close())

  it('shows on every member that the founder does not answer', async () => {
    for (const name of cell.running)
      expect(await cell.stage.did(name, ['members'])).to.match(/ a +1 +voter +voter +\S+ +no /)
  })

  it('does not count on the founder when it says what the loss of another machine would cost', async () => {
    const risks = (await doctor('b')).split('If this machine died now')[1]
    for (const check of ['cell quorum', 'chain quorum'])
      expect(risks).to.match(new RegExp(`^WARN +${check}: .* away: a$`, 'm'))
  })

  it('tells the founder that it was removed meanwhile, and does not advise it to recover the cell', async () => {
    await cell.stage.did('b', ['member', 'rm', 'a', '--lost'])
    await cell.run('a')
    await eventually('a knows', async () => /cell: [bc] says that this node was removed/.test(await doctor('a')))
    expect(await doctor('a')).not.to.match(/lost for good, run `kairos [^`]*recover`/)
    expect((await cell.stage.kairos('a', ['status', '-l'])).stdout).to.match(
      /^warning: +[bc] refused this node: the node/m,
    )
  })
})
