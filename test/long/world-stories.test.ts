import { assertHolds, listStories, readStory } from '../world/story-files.ts'

describe('a simulated mesh keeps its promises in the slow story', () => {
  for (const name of listStories('slow')) it(name, () => assertHolds(readStory('slow', name)))
})
