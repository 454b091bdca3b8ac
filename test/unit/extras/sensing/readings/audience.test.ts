import { expect } from 'chai'
import { NEVER, siteAndCell } from '../../../../helpers/sensing/site-and-cell.ts'

const someAt = (timeUs: number) => ({ timesUs: Float64Array.of(timeUs), values: Float64Array.of(1) })
const member = (cell: string, role: string, allow?: string[]) => ({ peerId: 'other', name: 'other', cell, role, allow })

describe('the records of a cell', () => {
  it('are kept from other cells, witnesses and relays, even if they know a CID', async () => {
    const { server, handIn, record } = siteAndCell()
    await handIn(someAt(1e15))
    const { cid } = await record()
    const refusal = (asker, asked) => server.block({ cid: asked }, asker, NEVER).catch(({ code }) => code)
    for (const asker of [
      member('beta', 'full'),
      member('beta', 'light'),
      member('alpha', 'witness'),
      member('alpha', 'relay'),
    ]) {
      expect([await server.signals(asker), (await server.roots({ signal: null }, asker)).cids]).to.eql([[], []])
      expect(await refusal(asker, cid)).to.equal('E_CONTENT_NOT_FOUND')
    }
  })

  it('stay readable for a reader that began before a hand-in', async () => {
    const { server, handIn, record, pins } = siteAndCell()
    await handIn(someAt(1e15))
    const { cid } = await record()
    await handIn(someAt(1e15 + 1))
    expect(pins()).not.to.include(cid)
    expect(await server.block({ cid }, member('alpha', 'light', ['readings.read']), NEVER)).not.to.have.length(0)
  })
})
