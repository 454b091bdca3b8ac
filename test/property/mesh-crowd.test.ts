import { expect } from 'chai'
import { rounds, SEED } from '../helpers/seeds.ts'
import { simulateCrowd } from '../simulation/mesh/crowd/run.ts'
import { inFull } from '../helpers/in-full.ts'

const SMALL = { seed: SEED, sites: 120, cells: 6, members: 3, epochs: 4 }

describe('a simulated crowd with summaries', function () {
  this.timeout(rounds(60_000, 60_000))

  inFull.it('counts every site, and becomes phase-locked exactly when two thirds are in step', async () => {
    const { verdicts, violations } = await simulateCrowd(SMALL)
    expect(violations).to.deep.equal([])
    expect(verdicts.map(({ collapsed }) => collapsed)).to.deep.equal([true, false, true, false])
    for (const { reporting } of verdicts) expect(reporting).to.be.closeTo(1, 0.001)
  })

  it('counts all other sites in the same epoch when every cell has lost its leader', async () => {
    const { verdicts, violations } = await simulateCrowd({ ...SMALL, epochs: 2, lostLeaders: 1 })
    expect(violations).to.deep.equal([])
    for (const { reporting } of verdicts) expect(reporting).to.be.closeTo(19 / 20, 0.001)
  })

  inFull.it(
    'signs no false phase lock, no forged summary and no invented weight under all faults at once',
    async () => {
      for (let seed = SEED; seed < SEED + rounds(2); seed++) {
        const faults = { loss: 0.05, late: 0.1, lostLeaders: 0.2, liars: 1, stolen: seed % 2 }
        const { violations } = await simulateCrowd({ ...SMALL, ...faults, seed })
        expect(violations, `TEST_SEED=${seed}`).to.deep.equal([])
      }
    },
  )

  inFull.it('gives a lying operator its own weight and no more, and a thief in every other cell nothing', async () => {
    const { verdicts, violations } = await simulateCrowd({ ...SMALL, epochs: 6, liars: 1, stolen: 1 })
    expect(violations).to.deep.equal([])
    expect(verdicts.some(({ liars }) => liars === 1)).to.equal(true)
  })

  inFull.it('notices the forgery when a thief holds the majority of a cell', async () => {
    const { violations } = await simulateCrowd({ ...SMALL, stolen: 2 })
    expect(violations.join()).to.include('a forged summary')
  })

  inFull.it('costs a site the same with ten times as many sites', async () => {
    const size = { ...SMALL, cells: 4, members: 5, epochs: 2 }
    const few = (await simulateCrowd({ ...size, sites: 100 })).counts.site
    const many = (await simulateCrowd({ ...size, sites: 1000 })).counts.site
    for (const name of ['messages', 'bytes', 'checks'] as const)
      expect(many[name], name).to.be.within(1, 1.5 * few[name])
  })
})
