import { globSync } from 'node:fs'
import { basename } from 'node:path'

/** These files have a test for each story of a folder, whose title is the story's name. Together they are too slow for one core. */
const STORIES: Record<string, string> = {
  'test/world/stories.test.ts': 'test/world/stories',
  'test/long/world-stories.test.ts': 'test/world/slow',
  'test/long/world-mutants.test.ts': 'test/world/mutants',
}

/** @returns the stories of a file whose stories are dealt out singly, and otherwise the file */
export function dealOut(file: string): string[] {
  const folder = STORIES[file]
  if (folder === undefined) return [file]
  return globSync('*.story', { cwd: folder })
    .toSorted()
    .map((name) => `${folder}/${name}`)
}

/** @returns the test file that plays a result of `dealOut`, and the flags with which mocha runs only that */
export function findPlayer(dealt: string): { file: string; flags: string[] } {
  const file = Object.keys(STORIES).find((one) => dealt.startsWith(`${STORIES[one]}/`))
  if (file === undefined) return { file: dealt, flags: [] }
  return { file, flags: ['--fail-zero', '--grep', `\\s${basename(dealt, '.story')}$`] }
}
