import { expect } from 'chai'
import { RealCell } from '../../helpers/cell/cell.ts'

describe('revoking a node that has been away since the last restart', () => {
  let cell: RealCell
  before(async () => void (cell = await RealCell.open()))
  after(() => cell.close())

  it('works by its name, and can be repeated with --stolen', async () => {
    const { stage } = cell
    await cell.found('a')
    await cell.enter('lamp', (await stage.did('a', ['invite', '--role', 'light', '-q'])).trim())
    await cell.end('a')
    await cell.run('a')
    const { peerId, name } = await stage.json('a', ['peer', 'rm', 'lamp', '--lost'])
    expect(name).to.equal('lamp')
    await stage.did('a', ['member', 'rm', peerId, '--stolen'])
    expect(await stage.did('a', ['query', 'revocations', '--json'])).to.include(peerId)
  })
})
