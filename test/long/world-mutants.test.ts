import { expect } from 'chai'
import { MUTANTS } from '../simulation/world/mutants.ts'
import { findNewFailure } from '../simulation/world/report.ts'
import { runWorld } from '../simulation/world/run.ts'
import { assertHolds, readStory } from '../world/story-files.ts'

describe('the checks of the simulated world find the planted fault', function () {
  // `runWorld` limits each run by the number of its steps.
  this.timeout(0)
  for (const [name, { check }] of Object.entries(MUTANTS))
    it(name, async () => {
      const story = readStory('mutants', name)
      await assertHolds(story)
      expect(findNewFailure(await runWorld({ ...story, program: name }))?.check).to.match(check)
    })
})
