import { expect } from 'chai'
import { newSeeds, rounds, SEED } from '../helpers/seeds.ts'
import { simulateCrowd } from '../simulation/mesh/crowd/run.ts'
import { SIZES } from '../simulation/mesh/crowd/sizes.ts'

const SCHEDULES = rounds(1)
const FAULTS = {
  'lost and late messages, and lost leaders': { loss: 0.1, late: 0.2, lostLeaders: 0.2 },
  'operators that invent sites, and a stolen member in every other cell': { liars: 21, stolen: 1 },
  'all faults at once': { loss: 0.03, late: 0.05, lostLeaders: 0.1, liars: 10, stolen: 1 },
}

describe('10,000 simulated sites in 64 cells', function () {
  this.timeout(0)

  it('are all counted, and cost a site at most 1.5 times as much as 100 with as many validators', async () => {
    const few = await simulateCrowd({ ...SIZES.hundred, seed: SEED, epochs: 2 })
    const { counts, verdicts, violations, validators } = await simulateCrowd({ ...SIZES.full, seed: SEED, epochs: 2 })
    expect(violations).to.deep.equal([])
    expect(verdicts.map(({ collapsed }) => collapsed)).to.deep.equal([true, false])
    for (const { reporting } of verdicts) expect(reporting).to.be.closeTo(1, 0.001)
    expect(validators).to.equal(few.validators)
    for (const name of ['messages', 'bytes', 'checks'] as const)
      expect(counts.site[name], name).to.be.within(1, 1.5 * few.counts.site[name])
    expect(counts.site.bytes).to.be.at.most(10_000)
    expect(counts.validator.checks).to.be.at.most(600)
  })

  for (const [name, faults] of Object.entries(FAULTS)) {
    it(`sign no false phase lock, no forged summary and no invented weight with ${name}`, async () => {
      for (const seed of newSeeds(SCHEDULES)) {
        const { violations, verdicts } = await simulateCrowd({ ...SIZES.full, ...faults, seed, epochs: 4 })
        expect(violations, `TEST_SEED=${seed}`).to.deep.equal([])
        expect(Math.max(...verdicts.map(({ reporting }) => reporting)), `TEST_SEED=${seed}`).to.be.above(0)
      }
    })
  }
})
