import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { installFor, missingFor, pathFor } from './needs.ts'
import type { Suite } from './suites.ts'

interface Result {
  result: 'passed' | 'FAILED' | 'NOT RUN'
  commit?: string
  minutes?: number
  remark?: string
}

export interface Options {
  /** It keeps the results and a log of each suite. */
  folder: string
  /** It ends with `+` while the checkout has uncommitted changes. */
  commit: string
  /** These suites run even if they have passed, and no others run. */
  only: string[]
  install?: boolean | undefined
  /** A pass on another commit counts too. */
  acceptEarlier?: boolean | undefined
}

/** Runs the suites that have not passed yet. Each suite and each test file that passes is saved at once, so a run can resume. */
export function runSuites(suites: Suite[], options: Options): { table: string; isGreen: boolean } {
  const { folder, commit, only, acceptEarlier } = options
  const file = join(folder, 'results.json')
  mkdirSync(folder, { recursive: true })
  const results: Record<string, Result> = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}
  const ran = new Set<string>()
  const save = (name: string, result: Result): void => {
    results[name] = result
    writeFileSync(file, JSON.stringify(results, null, 2))
  }
  const isCurrent = (last: Result) => acceptEarlier === true || (last.commit === commit && !commit.endsWith('+'))
  const resultOf = (name: string): Result => {
    const last = results[name]
    if (last === undefined) return { result: 'NOT RUN' }
    const counts = ran.has(name) || isCurrent(last)
    return counts ? last : { result: 'NOT RUN', remark: `its last result was "${last.result}" on ${last.commit}` }
  }
  for (const suite of suites) {
    if (only.length > 0 ? !only.includes(suite.name) : resultOf(suite.name).result === 'passed') continue
    const last = results[suite.name]
    const passedFiles = resolve(folder, `${suite.name}.passed`)
    const resumes = last !== undefined && last.result !== 'passed' && isCurrent(last) && existsSync(passedFiles)
    if (!resumes) rmSync(passedFiles, { force: true })
    // A suite whose files passed on several commits has passed on none of them alone.
    const label = resumes && last.commit !== commit ? 'several' : commit
    save(suite.name, { result: 'NOT RUN', commit: label, remark: 'it was interrupted' })
    save(suite.name, runSuite(suite, passedFiles, { ...options, commit: label }))
    ran.add(suite.name)
  }
  const rows = suites.map(({ name }) => ({ name, ...resultOf(name) }))
  const lines = rows.map((row) => [row.name, row.result, row.commit, row.minutes?.toFixed(1), row.remark])
  const table = [['SUITE', 'RESULT', 'COMMIT', 'MINUTES', 'REMARK'], ...lines]
    .map((cells) =>
      cells
        .map((cell = '') => cell.padEnd(11))
        .join(' ')
        .trimEnd(),
    )
    .join('\n')
  return { table, isGreen: rows.every(({ result }) => result === 'passed') }
}

function runSuite(suite: Suite, passedFiles: string, { folder, commit, install }: Options): Result {
  if (install) installFor(suite)
  const missing = missingFor(suite)
  if (missing.length > 0) return { result: 'NOT RUN', commit, remark: `it needs ${missing.join(', ')}` }
  const [log, started] = [join(folder, `${suite.name}.log`), performance.now()]
  // With CI set, a test that skips itself fails. The seeds and sizes are the fixed ones, whatever the shell has set.
  const fixed = { CI: 'true', TEST_SEED: undefined, TEST_ROUNDS: undefined }
  const env = { ...process.env, ...fixed, PATH: pathFor(suite), TEST_PASSED: passedFiles }
  const script = `set -o pipefail; echo "== $2"; (${suite.command}) 2>&1 | tee "$1"`
  const { status } = spawnSync('bash', ['-c', script, 'bash', log, suite.name], { stdio: ['ignore', 1, 2], env })
  const minutes = (performance.now() - started) / 60_000
  return status === 0 ? { result: 'passed', commit, minutes } : { result: 'FAILED', commit, minutes, remark: log }
}
