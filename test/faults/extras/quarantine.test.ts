import { expect } from 'chai'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'

describe('a member that keeps losing contact', function () {
  this.timeout(4 * LONGEST_START_MS)
  let cell: RealCell
  const row = async () => (await cell.members('a')).find(({ name }) => name === 'c')
  const added = async (text: string, ...flags: string[]) => {
    const cid = (await cell.stage.did('a', ['add', '-Q', '-', '--pin', ...flags], { input: text })).trim()
    return (await cell.get('a', `pins/get?path=${cid}`)).allocations
  }
  const restart = async (end: () => Promise<unknown>, run: () => Promise<void>) => {
    await end()
    await eventually('c is gone', async () => (await cell.status('a')).absent.length === 1)
    await run()
    await cell.acquainted()
  }
  const runApart = () => cell.runUnder('c', () => cell.stage.runApart('c'))

  before(async () => {
    cell = await RealCell.of(3)
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => cell?.close())

  it('gets no points for orderly restarts', async () => {
    for (let time = 0; time < 3; time++) await restart(() => cell.end('c'), time < 2 ? () => cell.run('c') : runApart)
    const { tasks } = await cell.get('a', 'tasks')
    expect(tasks.map(({ name }) => name)).not.to.include('quarantine')
  })

  it('gets neither new copies nor leadership after three crashes, and keeps its vote and its copies', async () => {
    expect(await added('before')).to.have.length(3)
    for (let time = 0; time < 3; time++) await restart(() => cell.kill('c'), time < 2 ? runApart : () => cell.run('c'))
    await eventually('c is in quarantine', async () => (await row()).quarantinedUntil)
    expect(await row()).to.include({ counts: 'voter' })
    expect(await added('before')).to.include(cell.peerId('c'))
    expect(await added('during')).to.have.members([cell.peerId('a'), cell.peerId('b')])
    const add = async (input: string, ...flags: string[]) =>
      (await cell.stage.kairos('a', ['add', '-', ...flags], { input })).stderr
    for (const flags of [[], ['--wait']])
      expect(await add('during', ...flags)).to.match(/^c gets no new copies, .* quarantine/)
    expect(await add('only two', '--rmax', '2')).to.equal('')
    expect(await added('needs three', '--rmin', '3')).to.have.length(3)
    const transfer = await cell.stage.kairos(await cell.leader(), ['cell', 'transfer', 'c'])
    expect(transfer.stderr).to.include('is in quarantine')
    expect((await cell.stage.kairos('b', ['doctor', '--all'])).stdout).to.include('is in quarantine')
  })

  it('returns when it is released', async () => {
    expect(await cell.stage.did('b', ['members', 'release', 'c'])).to.include('is released')
    expect(await row()).not.to.have.property('quarantinedUntil')
    expect(await added('after')).to.have.length(3)
  })
})
