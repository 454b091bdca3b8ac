import { assertHolds, listStories, readStory } from './story-files.ts'

describe('a simulated mesh keeps its promises in the story', () => {
  for (const name of listStories('stories')) it(name, () => assertHolds(readStory('stories', name)))
})
