import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { constants, setPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { findPlace } from '../tiers.ts'
import { addCounts, ensureFailure, readCounts, type Counts } from './counts.ts'

export const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')
const SIMULATED_MOCHA = 'test/simulation/system/mocha.ts'

interface MochaRun {
  counts: Counts
  /** It is empty unless the output was captured. */
  output: string
}

interface MochaOptions {
  env?: NodeJS.ProcessEnv
  captures?: boolean
  /** The process gets only the time that no other one wants. */
  yields?: boolean
}

/** Runs a script that starts mocha. A process that crashes or reports nothing counts as one failure of `name`. */
export async function runMocha(
  name: string,
  args: string[],
  { env, captures, yields }: MochaOptions = {},
): Promise<MochaRun> {
  const directory = mkdtempSync(join(tmpdir(), 'kairos-tests-'))
  const [countsFile, logFile] = [join(directory, 'counts'), join(directory, 'log')]
  const log = openSync(logFile, 'a')
  try {
    const child = spawn(process.execPath, args, {
      stdio: captures ? ['ignore', log, log] : 'inherit',
      env: { ...process.env, ...env, TEST_COUNTS: countsFile, TEST_TOTALS: undefined },
    })
    if (yields) setPriority(child.pid!, constants.priority.PRIORITY_LOW)
    const [code, signal] = await once(child, 'exit')
    const reports = readCounts(countsFile)
    const counts = addCounts(reports)
    const output = readFileSync(logFile, 'utf8')
    if (code === 0 && reports.length > 0) return { counts, output }
    const cause = code === 0 ? 'without a report' : `with ${signal ?? `exit code ${code}`}`
    return { counts: ensureFailure(counts, `${name}: the process ended ${cause}`), output }
  } finally {
    closeSync(log)
    rmSync(directory, { recursive: true })
  }
}

/** Runs one file in a new process, and captures its output. The worker's number selects the ports that it may use. */
export function runSeparately(
  file: string,
  flags: string[],
  worker: number,
  { env, yields = false }: MochaOptions = {},
): Promise<MochaRun> {
  const start = findPlace(file).mode === 'simulated' ? [SIMULATED_MOCHA] : [MOCHA, '--exit']
  return runMocha(file, [...start, file, ...flags], {
    env: { ...env, MOCHA_WORKER_ID: String(worker), TEST_PASSED: undefined },
    captures: true,
    yields,
  })
}
