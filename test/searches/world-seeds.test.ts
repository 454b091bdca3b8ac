import assert from 'node:assert/strict'
import { findNewFailure, formatFailures } from '../simulation/world/report.ts'
import { runWorld } from '../simulation/world/run.ts'

describe('a simulated mesh has no new failure', function () {
  // `runWorld` limits each run by the number of its steps.
  this.timeout(0)
  for (let seed = 1; seed <= 10; seed++)
    it(`in seed ${seed}`, async () => {
      const outcome = await runWorld({ seed, steps: 20 })
      assert.ok(!findNewFailure(outcome), formatFailures(outcome))
    })
})
