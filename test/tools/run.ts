import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { bundle } from '../../bootstrap/bundle.js'

/**
 * Runs the tests of the folders below `test/` that it is given: some files at a time, and then, one by one, those that
 * want the machine for themselves. Ends with one line for all of them.
 */

/** Nine processes at once, whose times are part of what they do. */
const ALONE = 'alone'
/** One more than the cores of a small machine: nodes also wait for each other. */
const JOBS = '3'
const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')

interface Counts {
  passes: number
  failures: number
  pending: number
  /** One line for each failed test. */
  failed: string[]
}

const directory = mkdtempSync(join(tmpdir(), 'kairos-tests-'))
const countsFile = join(directory, 'counts')
writeFileSync(countsFile, '')

/** These files take longest. They start first, so that the run does not end with one of them alone. */
const SLOWEST = ['integration/verbs', 'integration/backup', 'faults/cell', 'integration/recovery-page']

/** @returns whether all was well */
async function run(folders: string[], options: string[]): Promise<boolean> {
  if (folders.length === 0) return true
  const first = SLOWEST.filter((file) => folders.includes(file.split('/')[0]!)).map((file) => `test/${file}.test.ts`)
  const files = new Set([...first, ...folders.flatMap((folder) => globSync(`test/${folder}/**/*.test.ts`).toSorted())])
  const env = { ...process.env, TEST_COUNTS: countsFile }
  const child = spawn(process.execPath, [MOCHA, ...options, ...files], { stdio: 'inherit', env })
  const [code] = (await once(child, 'exit')) as [number | null]
  return code === 0
}

// Nodes in processes of their own start from it.
await bundle()

const folders = process.argv.slice(2)
const isWell = [
  await run(
    folders.filter((folder) => folder !== ALONE),
    ['--parallel', '--jobs', JOBS],
  ),
  await run(
    folders.filter((folder) => folder === ALONE),
    [],
  ),
].every(Boolean)

const counts = readFileSync(countsFile, 'utf8').trim().split('\n').filter(Boolean)
rmSync(directory, { recursive: true })
const all = counts.map((line) => JSON.parse(line) as Counts)
const sum = (of: 'passes' | 'failures' | 'pending'): number => all.reduce((total, each) => total + each[of], 0)
const skipped = sum('pending') === 0 ? '' : `, ${sum('pending')} skipped`
for (const line of all.flatMap(({ failed }) => failed)) console.log(line)
console.log(`${sum('passes')} passed, ${sum('failures')} failed${skipped}`)
process.exitCode = isWell ? 0 : 1
