import { expect } from 'chai'
import { laterSeeds, rounds } from '../helpers/seeds.ts'
import type { ScheduleOptions } from '../simulation/options.ts'
import { simulatePins } from '../simulation/pins/run.ts'
import { simulate } from '../simulation/run.ts'

const OPTIONS: ScheduleOptions = { seed: 1, nodes: 5, seconds: 10, mutant: undefined, verbose: false }
const SCHEDULES = rounds(300)
const PIN_SCHEDULES = rounds(100)

describe('whole cells, for long', function () {
  this.timeout(0)

  it(`keep every invariant in ${SCHEDULES} schedules of five nodes`, async () => {
    for (const seed of laterSeeds(SCHEDULES)) {
      const { violation } = await simulate({ ...OPTIONS, seed })
      expect(violation, `npm run simulate -- --seeds 1 --seed ${seed} --trace`).to.equal(undefined)
    }
  })

  it(`keep every pin as it is to be in ${PIN_SCHEDULES} schedules`, async () => {
    for (const seed of laterSeeds(PIN_SCHEDULES)) {
      const { violation } = await simulatePins({ seed, mutant: undefined, verbose: false })
      expect(violation, `npm run simulate -- --pins --seeds 1 --seed ${seed} --trace`).to.equal(undefined)
    }
  })
})
