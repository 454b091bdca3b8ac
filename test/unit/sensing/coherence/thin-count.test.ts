import { expect } from 'chai'
import { ThinCount } from '../../../../node/sensing/coherence/summaries/thin-count.ts'

describe('the count of reports in epochs that come without their summaries', () => {
  it('fetches one epoch at a time, and at most one a minute', async () => {
    const asked: number[] = []
    let now = 0
    const thin = new ThinCount({ count: async (height) => 20 * asked.push(height), now: () => now })
    expect(await Promise.all([thin.update(1), thin.update(2)])).to.deep.equal([true, false])
    now = 59_999
    await thin.update(3)
    expect(thin.reports).to.equal(20)
    now = 60_000
    await thin.update(4)
    expect([asked, thin.reports]).to.deep.equal([[1, 4], 40])
  })

  it('tries the next epoch when no peer has sent one', async () => {
    const count = async (height: number) => (height === 1 ? Promise.reject(new Error('no peer')) : 33)
    const thin = new ThinCount({ count, now: () => 0 })
    expect([await thin.update(1), thin.reports]).to.deep.equal([false, 0])
    expect([await thin.update(2), thin.reports]).to.deep.equal([true, 33])
  })
})
