import { expect } from 'chai'
import { newSeeds, rounds } from '../helpers/seeds.ts'
import { RECOVERY_MUTANTS, simulateRecovery } from '../simulation/recovery/run.ts'
import { inFull } from '../helpers/in-full.ts'

const SCHEDULES = rounds(4)
const HUNTED = 60
/** Before the recovery, at the same moment, while the survivor is alone, and while the cell grows again. */
const RETURNS_MS = [-1000, 0, 50, 3000]

describe('cell recover under virtual time, with old members that return', () => {
  it('keeps every invariant whenever they return', async () => {
    for (const [at, seed] of [...newSeeds(SCHEDULES)].entries()) {
      const returnMs = RETURNS_MS[at % RETURNS_MS.length]!
      const { violation } = await simulateRecovery({ seed, returnMs })
      expect(violation, `seed ${seed}, return after ${returnMs} ms`).to.equal(undefined)
    }
  })

  for (const mutant of RECOVERY_MUTANTS) {
    inFull.it(`tells the planted defect ${mutant}`, async () => {
      for (let seed = 1; seed <= HUNTED; seed++) if ((await simulateRecovery({ seed, mutant })).violation) return
      expect.fail(`${HUNTED} schedules hold with it`)
    })
  }
})
