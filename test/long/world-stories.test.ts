import { assertHolds, listStories, readStory } from '../world/story-files.ts'

describe('a simulated mesh keeps its promises in the slow story', function () {
  // `runWorld` limits each run by the number of its steps.
  this.timeout(0)
  for (const name of listStories('slow')) it(name, () => assertHolds(readStory('slow', name)))
})
