/** Prints outcomes, and saves failures as stories. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Found } from './play.ts'
import { runWorld, type Outcome } from './run.ts'
import { shrink } from './shrink.ts'
import { formatStory } from './story.ts'

const FOLDER = join('.kairos', 'world')

export const findNewFailure = ({ failures }: Outcome): Found | undefined => failures.find(({ known }) => !known)

export function formatSummary({ story, failures, virtualS, digest }: Outcome): string {
  const verdicts = failures.map(({ check, known }) => (known ? `known failure ${known}` : `FAILED: ${check}`))
  const size = `${story.steps.length} steps in ${Math.round(virtualS)} virtual s`
  return `seed ${story.seed}: ${verdicts.join('; ') || 'holds'}; ${size}; digest ${digest}`
}

export function formatFailures({ transcript, failures }: Outcome): string {
  return [...transcript, ...failures.map(({ check, detail }) => `\nFAILED: ${check}\n${detail}`)].join('\n')
}

/** Saves the story, and its commands beside it. @returns the story's file */
export function saveStory(outcome: Outcome, name = String(outcome.story.seed)): string {
  mkdirSync(FOLDER, { recursive: true })
  writeFileSync(join(FOLDER, `${name}.txt`), `${formatFailures(outcome)}\n`)
  writeFileSync(join(FOLDER, `${name}.story`), formatStory(outcome.story))
  return join(FOLDER, `${name}.story`)
}

/** Shrinks a failure, and prints its commands and its story. */
export async function retell(outcome: Outcome, { check, known }: Found): Promise<void> {
  const { seed, steps } = outcome.story
  console.log(`Shrinking the ${steps.length} steps of seed ${seed}, which fail with: ${check}.`)
  const shortest = await shrink(outcome, async (story) => {
    const replayed = await runWorld({ ...story, isLenient: true })
    if (!replayed.failures.some((one) => one.check === check && one.known === known)) return undefined
    console.log(`  It also fails in ${replayed.story.steps.length} steps: ${saveStory(replayed, `${seed}-short`)}`)
    return replayed
  })
  const replay = `npm run simulate -- world --story ${saveStory(shortest, `${seed}-short`)}`
  console.log(`\n${formatFailures(shortest)}\n\n${formatStory(shortest.story)}\nReplay it with: ${replay}\n`)
}
