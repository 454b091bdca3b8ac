/** Plays one seed after another on several cores, and sums up what they did. */
import { constants } from 'node:os'
import { runInPool } from '../../tools/runner/pool.ts'
import { findNewFailure, formatSummary, retell, saveStory } from './report.ts'
import { runWorld, type Job, type Outcome } from './run.ts'

interface Limits {
  minutes: number
  seeds: number
  jobs: number
  shrinks: boolean
}

/** @returns whether every seed has held, apart from known failures */
export async function search(first: Job, { minutes, seeds, jobs, shrinks }: Limits): Promise<boolean> {
  const endMs = performance.now() + 60_000 * minutes
  const outcomes: Outcome[] = []
  let [begun, broken] = [0, 0]
  const interruption = new AbortController()
  // An interrupted search gives up the seeds that are under way, and sums up the others.
  const interrupt = (signal: 'SIGINT' | 'SIGTERM'): void => {
    interruption.abort()
    sumUp()
    process.exit(128 + constants.signals[signal])
  }
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt)
  function sumUp(): void {
    printTotals(outcomes)
    const [ended, failed] = [outcomes.length + broken, outcomes.filter(findNewFailure).length]
    console.log(`Of ${ended} seeds from ${first.seed}, ${failed} have a new failure and ${broken} broke the simulator.`)
  }
  function* drawSeeds(): Generator<number> {
    while (begun < seeds && performance.now() < endMs) yield first.seed + begun++
  }
  console.log(`The search begins at seed ${first.seed}, in ${jobs} processes.`)
  await runInPool(drawSeeds(), jobs, async (seed) => {
    try {
      const outcome = await runWorld({ ...first, seed }, interruption.signal)
      outcomes.push(outcome)
      console.log(formatSummary(outcome) + (outcome.failures.length > 0 ? `; ${saveStory(outcome)}` : ''))
    } catch (error) {
      if (error instanceof RangeError) throw error
      broken++
      console.log(error.message)
    }
  })
  const failed = outcomes.filter(findNewFailure).sort((a, b) => a.story.steps.length - b.story.steps.length)
  const groups = Map.groupBy(failed, (outcome) => findNewFailure(outcome)!.check).values()
  if (shrinks) await runInPool(groups, jobs, ([shortest]) => retell(shortest, findNewFailure(shortest)!))
  sumUp()
  return failed.length + broken === 0
}

function printTotals(outcomes: Outcome[]): void {
  if (outcomes.length === 0) return
  const sum = (count: (outcome: Outcome) => number): number => outcomes.reduce((all, one) => all + count(one), 0)
  const printRow = (count: number, text: string): void => console.log(`${String(count).padStart(6)}  ${text}`)
  const { counts, onlyInStories } = outcomes[0]
  const countRuns = (action: string): number => sum((outcome) => outcome.counts[action])
  const drawn = Object.keys(counts).filter((action) => !onlyInStories[action])
  for (const action of drawn) printRow(countRuns(action), action)
  console.log(
    `${drawn.filter(countRuns).length} of these ${drawn.length} actions ran. Only stories take the following steps:`,
  )
  for (const [action, reason] of Object.entries(onlyInStories)) printRow(countRuns(action), `${action} (${reason})`)
  const failures = outcomes.flatMap((outcome) => outcome.failures)
  const named = Map.groupBy(failures, ({ known, check }) => (known ? `known failure ${known}` : `FAILED: ${check}`))
  for (const [name, alike] of named) printRow(alike.length, name)
  const [steps, cpuS] = [sum(({ story }) => story.steps.length), sum((outcome) => outcome.cpuS)]
  const rate = `${Math.round((3600 * steps) / cpuS)} in an hour of one core`
  console.log(`${steps} steps ran, which is ${rate}. ${sum(({ overlaps }) => overlaps)} began during another.`)
}
