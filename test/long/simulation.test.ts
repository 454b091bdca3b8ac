import { expect } from 'chai'
import { MUTANTS } from '../simulation/mutants/index.ts'
import type { ScheduleOptions } from '../simulation/options.ts'
import { hunt } from '../simulation/run.ts'

const OPTIONS: ScheduleOptions = { seed: 1, nodes: 5, seconds: 10, mutant: undefined, verbose: false }
const BUDGET_MS = 60_000

describe('the simulations of whole cells', function () {
  this.timeout(0)

  it('have twenty mutants at least', () => expect(new Set(MUTANTS.map(({ name }) => name)).size).to.be.at.least(20))

  for (const { name, what } of MUTANTS) {
    it(`tell ${name} within a minute: ${what}`, async () => {
      const outcome = await hunt({ ...OPTIONS, mutant: name }, BUDGET_MS)
      expect(outcome).to.have.property('violation').that.is.an('object')
    })
  }
})
