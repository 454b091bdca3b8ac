import { expect } from 'chai'
import { laterSeeds, rounds } from '../helpers/seeds.ts'
import { ACCIDENTS, simulateRecovery } from '../simulation/mesh/recovery-schedule.ts'

const SCHEDULES = rounds(40)

describe('recoveries of a halted chain, for long', function () {
  this.timeout(0)

  for (const accident of ACCIDENTS) {
    it(`keep every invariant in ${SCHEDULES} schedules (${accident})`, async () => {
      for (const seed of laterSeeds(SCHEDULES))
        expect((await simulateRecovery(accident, seed)).violation, `seed ${seed}`).to.equal(undefined)
    })
  }
})
