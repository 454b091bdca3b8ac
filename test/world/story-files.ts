import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { formatFailures } from '../simulation/world/report.ts'
import { runWorld } from '../simulation/world/run.ts'
import { parseStory } from '../simulation/world/story.ts'

export const listStories = (folder: string): string[] =>
  globSync('*.story', { cwd: join(import.meta.dirname, folder) })
    .map((file) => basename(file, '.story'))
    .sort()

export const readStory = (folder: string, name: string) =>
  parseStory(readFileSync(join(import.meta.dirname, folder, `${name}.story`), 'utf8'))

export async function assertHolds(story): Promise<void> {
  const outcome = await runWorld(story)
  assert.ok(outcome.failures.length === 0, formatFailures(outcome))
}
