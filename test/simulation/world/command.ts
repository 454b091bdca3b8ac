/** `npm run simulate -- world` */
import { randomInt } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { Command, InvalidArgumentError, Option } from 'commander'
import { findNewFailure, formatFailures, formatSummary, retell, saveStory } from './report.ts'
import { runWorld } from './run.ts'
import { search } from './search.ts'
import { parseStory, type Story } from './story.ts'

const wholeFrom = (least: number) => (text: string) => {
  if (/^\d{1,9}$/.test(text) && Number(text) >= least) return Number(text)
  throw new InvalidArgumentError(`Give a whole number from ${least} to 999999999.`)
}

function readStory(file: string): Story {
  try {
    const story = parseStory(readFileSync(file, 'utf8'))
    if (story.steps.length === 0) throw new Error('it has no step')
    return story
  } catch (error) {
    throw new InvalidArgumentError(`The story cannot be read: ${error.message}.`)
  }
}

function readFlags(args: string[]) {
  const story = new Option('--story <file>', 'play this story instead of drawing steps').argParser(readStory)
  return new Command('npm run simulate -- world')
    .description('Runs whole meshes from a seed. See test/simulation/world/README.md.')
    .option('--seed <number>', 'the seed, or the first of several; --minutes draws one', wholeFrom(0))
    .option('--steps <count>', 'the steps of each seed', wholeFrom(1), 20)
    .option('--minutes <count>', 'begin new seeds for this long', wholeFrom(1))
    .option('--seeds <count>', 'run this many seeds', wholeFrom(1))
    .option('--jobs <count>', 'the seeds that run at a time', wholeFrom(1), availableParallelism())
    .option('--kinds <names>', 'take these kinds of action, such as pins,disk', (text) => text.split(','))
    .addOption(story.conflicts(['steps', 'kinds']))
    .option('--program <name>', 'run a variant of the product, such as one with a planted fault')
    .option('--shrink', 'also shrink a story, or a known failure')
    .option('--no-shrink', 'save a failure as it is')
    .option('--trace', 'print every command and finding with its virtual time')
    .option('--keep', 'keep the directories and logs of the nodes')
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .parse(args, { from: 'user' })
    .opts()
}

/** @returns whether nothing new has failed */
async function simulate({ story, minutes, seeds, jobs, shrink, ...flags }): Promise<boolean> {
  const job = {
    seed: flags.seed ?? story?.seed ?? (minutes === undefined ? 1 : randomInt(900_000_000)),
    steps: story?.steps ?? flags.steps,
    program: flags.program ?? story?.program,
    kinds: flags.kinds,
    isVerbose: flags.trace,
    keepsFiles: flags.keep,
  }
  const shrinks = shrink ?? story === undefined
  if (minutes ?? seeds) return search(job, { minutes: minutes ?? Infinity, seeds: seeds ?? Infinity, jobs, shrinks })
  const outcome = await runWorld(job)
  const failure = findNewFailure(outcome) ?? outcome.failures.at(-1)
  if (failure && story === undefined) console.log(`The steps are saved in ${saveStory(outcome)}.`)
  if (failure && (failure.known ? shrink : shrinks)) await retell(outcome, failure)
  else if (failure && !flags.trace) console.log(`${formatFailures(outcome)}\n`)
  console.log(formatSummary(outcome))
  return findNewFailure(outcome) === undefined
}

export async function runWorldCommand(args: string[]): Promise<void> {
  try {
    process.exitCode = (await simulate(readFlags(args))) ? 0 : 1
  } catch (error) {
    console.error(error.message)
    process.exitCode = error instanceof RangeError ? 2 : 1
  }
}
