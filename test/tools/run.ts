import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { bundle } from '../../bootstrap/build/bundle.js'
import { MOCHA, runSuite, SUITES } from './suites.ts'
import { filesOf } from './tiers.ts'

/**
 * Runs the tiers, the folders of `test/` or the suite that its arguments name, and hands flags to mocha. Several files run
 * at a time, except those in `test/alone`. The output ends with the slowest files, the failed tests and one line of counts.
 */

/** These tests start nine processes and depend on their timing, so nothing runs beside them. */
const ALONE = 'test/alone/'
/** One more than the cores of a small machine: nodes also wait for each other. */
const JOBS = '3'

const given = process.argv.slice(2)
const firstFlag = given.findIndex((word) => word.startsWith('-'))
const flags = firstFlag < 0 ? [] : given.splice(firstFlag)
const names = given.length > 0 ? given : ['quick']
if (names.length === 1 && Object.hasOwn(SUITES, names[0]!)) process.exit(runSuite(SUITES[names[0]!]!, flags))
const unknown = names.find((name) => Object.hasOwn(SUITES, name) || filesOf(name).length === 0)
if (unknown !== undefined) {
  const suites = Object.keys(SUITES).join(', ')
  console.error(`"${unknown}" cannot be run here. Name quick, full or folders of test/, or only one of ${suites}.`)
  process.exit(2)
}

interface Counts {
  passes: number
  failures: number
  pending: number
  /** One line for each failed test. */
  failed: string[]
  durationsMs: Record<string, number>
}

const directory = mkdtempSync(join(tmpdir(), 'kairos-tests-'))
const countsFile = join(directory, 'counts')
writeFileSync(countsFile, '')

/** These files take longest. They start first, so that the run does not end with one of them alone. */
const SLOWEST = [
  'integration/app/verbs',
  'faults/update',
  'faults/folders/random',
  'faults/rolling',
  'integration/ops/backup',
  'faults/cell',
  'integration/mesh/recovery-page',
]

/** @returns whether every test passed */
async function run(files: string[], options: string[]): Promise<boolean> {
  if (files.length === 0) return true
  const first = SLOWEST.map((file) => `test/${file}.test.ts`).filter((file) => files.includes(file))
  // CI must install what a test needs, so a test that skips itself there is a failure.
  const strict = process.env.CI === 'true' ? ['--forbid-pending'] : []
  const env = { ...process.env, TEST_COUNTS: countsFile }
  const child = spawn(process.execPath, [MOCHA, ...options, ...strict, ...flags, ...new Set([...first, ...files])], {
    stdio: 'inherit',
    env,
  })
  const [code] = (await once(child, 'exit')) as [number | null]
  return code === 0
}

// Nodes in processes of their own start from it.
await bundle()

const files = names.flatMap(filesOf)
const isWell = [
  await run(
    files.filter((file) => !file.startsWith(ALONE)),
    ['--parallel', '--jobs', JOBS],
  ),
  await run(
    files.filter((file) => file.startsWith(ALONE)),
    [],
  ),
].every(Boolean)

const counts = readFileSync(countsFile, 'utf8').trim().split('\n').filter(Boolean)
rmSync(directory, { recursive: true })
const all = counts.map((line) => JSON.parse(line) as Counts)
const sum = (of: 'passes' | 'failures' | 'pending'): number => all.reduce((total, each) => total + each[of], 0)
const skipped = sum('pending') === 0 ? '' : `, ${sum('pending')} skipped`
const slowest = all.flatMap(({ durationsMs }) => Object.entries(durationsMs)).toSorted(([, a], [, b]) => b - a)
console.log('The slowest files:')
for (const [file, ms] of slowest.slice(0, 10)) console.log(`${(ms / 1000).toFixed(1).padStart(7)} s  ${file}`)
for (const line of all.flatMap(({ failed }) => failed)) console.log(line)
console.log(`${sum('passes')} passed, ${sum('failures')} failed${skipped}`)
process.exitCode = isWell ? 0 : 1
