import { expect } from 'chai'
import { KNOWN_FAILURES } from '../simulation/world/known-failures.ts'
import { runWorld } from '../simulation/world/run.ts'
import { readStory } from '../world/story-files.ts'

describe('the list of known failures is still right about', function () {
  // `runWorld` limits each run by the number of its steps.
  this.timeout(0)
  for (const name of Object.keys(KNOWN_FAILURES))
    it(name, async () => {
      const { failures } = await runWorld(readStory('known', name))
      const advice = 'if it is fixed, delete its entry and move its story to test/world/stories'
      expect(
        failures.map(({ known, check }) => known ?? check),
        advice,
      ).to.include(name)
      expect(failures.filter(({ known }) => !known)).to.deep.equal([])
    })
})
