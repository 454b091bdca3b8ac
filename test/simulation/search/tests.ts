import { readFileSync } from 'node:fs'
import { bundle } from '../../../bootstrap/build/bundle.js'
import { JOBS } from '../../tools/runner/jobs.ts'
import { runSeparately } from '../../tools/runner/mocha.ts'
import { runInPool } from '../../tools/runner/pool.ts'
import { filesOf } from '../../tools/tiers.ts'

/** A test file tries consecutive seeds from `TEST_SEED` on. The step is a prime, so that `SEED % n` varies too. */
const SEED_STEP = 10_007

const searchFiles = (...names: string[]) => names.map((name) => `test/searches/${name}.test.ts`)
const isRandom = (file: string) => /from 'fast-check'|\brounds\(/.test(readFileSync(file, 'utf8'))

/** These searches repeat test files with new seeds. `rounds` multiplies the cases of each run. */
export const SEARCHES: Record<string, () => { files: string[]; rounds?: number }> = {
  recovery: () => ({ files: searchFiles('chain-recovery') }),
  crowd: () => ({ files: searchFiles('mesh-crowd') }),
  properties: () => ({ files: ['property', 'unit'].flatMap(filesOf).filter(isRandom), rounds: 10 }),
  kills: () => ({ files: searchFiles('extras/agents', 'blocks', 'cell', 'content-pins', 'pins') }),
  damage: () => ({ files: searchFiles('damage') }),
}

interface SearchOptions {
  seed: number
  jobs: number
  minutes: number
}

/** Starts runs until the time is over, and lets them finish. It prints the command that repeats each run. */
export async function searchTests(names: string[], { seed, jobs, minutes }: SearchOptions): Promise<void> {
  const targets = names.flatMap((name) => {
    if (!Object.hasOwn(SEARCHES, name)) throw new RangeError(`there is no search named ${JSON.stringify(name)}`)
    const { files, rounds = 1 } = SEARCHES[name]!()
    return files.map((file) => ({ file, rounds }))
  })
  await bundle()
  const endMs = performance.now() + minutes * 60_000
  function* drawSeeds(): Generator<number> {
    for (let next = seed; performance.now() < endMs; next += SEED_STEP) yield next
  }
  console.error(`searching from seed ${seed}`)
  let [runs, failed] = [0, 0]
  await runInPool(drawSeeds(), Math.min(jobs, JOBS), async (next, worker) => {
    const { file, rounds } = targets[next % targets.length]!
    const env = { TEST_SEED: String(next), TEST_ROUNDS: String(rounds) }
    const { counts, output } = await runSeparately(file, [], worker, { env })
    const replay = `TEST_SEED=${next} TEST_ROUNDS=${rounds} npm test -- ${file}`
    console.log(counts.failures === 0 ? `passed: ${replay}` : `${output}\nFAILED: ${replay}`)
    runs++
    if (counts.failures > 0) failed++
  })
  console.log(`${runs} runs, ${failed} failed`)
  if (failed > 0) process.exitCode = 1
}
