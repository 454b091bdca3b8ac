import { expect } from 'chai'
import { isMember, place, prepareGuests } from '../../../bootstrap/local-mesh/prepare.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a guest of the local mesh', () => {
  let cell: RealCell
  before(async () => (cell = await RealCell.of(2)))
  after(() => cell.close())

  it('joins although the cell has no quorum at first, and the inviting node logs why it refused', async () => {
    const { stage } = cell
    await cell.end('b')
    await cell.end('a')
    const inviter = await stage.runApart('a')
    let log = ''
    inviter.child.stderr!.on('data', (chunk) => (log += chunk))
    const nodes = place(stage.path(), Array(19).fill(0))
    const relay = nodes.find(({ role }) => role === 'relay')!
    const options = { root: stage.path(), signal: new AbortController().signal }
    await Promise.all([
      prepareGuests([{ ...nodes[0]!, path: stage.path('a') }, relay], options),
      eventually('the refusal', () => log.includes('E_ADMISSION_UNAVAILABLE')).then(() => cell.run('b')),
    ])
    expect(isMember(relay)).to.equal(true)
    expect(log).to.match(/"reason":"the cell has no leader.*could not admit/)
  })
})
