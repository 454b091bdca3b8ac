import { spawnSync } from 'node:child_process'
import { join, resolve } from 'node:path'
import { Inputs } from './inputs.ts'
import { installFor, missingFor, pathFor } from './needs.ts'
import { Passes, type Keys } from './passes.ts'
import type { Suite } from './suites.ts'
import { describeCommit, readTree } from './tree.ts'

export interface Options {
  /** The checkout. */
  root: string
  /** It keeps the passes and a log of each suite. */
  folder: string
  /** These suites run whole even if they have passed, and no others run. */
  only: string[]
  install?: boolean | undefined
  /** Nothing runs, and the table shows what would. */
  list?: boolean | undefined
  /** Tests put another mark on uncommitted files, to play a later run. */
  uncommitted?: string
}

interface Row {
  result: 'passed' | 'FAILED' | 'NOT RUN'
  remark?: string
}

/** Runs whatever has not passed with its present inputs. Each test file that passes is saved at once, so a run can resume. */
export function runSuites(suites: Suite[], options: Options): { table: string; isGreen: boolean } {
  const { root, folder, only } = options
  const readInputs = (): Inputs => new Inputs(root, readTree(root, options.uncommitted))
  const lacks = new Map<Suite, string[]>()
  for (const suite of options.list ? [] : suites) {
    const [passes, keys] = [new Passes(folder, suite.name), keysOf(suite, readInputs())]
    passes.collect(keys)
    const open = only.includes(suite.name) ? Object.keys(keys) : only.length > 0 ? [] : passes.listOpen(keys)
    if (open.length === 0) continue
    if (options.install) installFor(suite)
    lacks.set(suite, missingFor(suite))
    if (lacks.get(suite)!.length > 0) continue
    passes.begin(describeCommit(root), keys, open)
    const ended = runSuite(suite, passes.list, options)
    passes.collect(keysOf(suite, readInputs()), ended)
  }
  const inputs = readInputs()
  const rows = suites.map((suite) => {
    const passes = new Passes(folder, suite.name)
    const { result, remark } = judge(passes, keysOf(suite, inputs), lacks.get(suite) ?? [], logOf(suite, folder))
    return [suite.name, result, passes.last?.commit, passes.last?.minutes?.toFixed(1), remark]
  })
  const table = [['SUITE', 'RESULT', 'LAST RUN', 'MINUTES', 'REMARK'], ...rows]
    .map((cells) =>
      cells
        .map((cell = '') => cell.padEnd(11))
        .join(' ')
        .trimEnd(),
    )
    .join('\n')
  return { table, isGreen: rows.every(([, result]) => result === 'passed') }
}

const logOf = ({ name }: Suite, folder: string): string => join(folder, `${name}.log`)

function keysOf(suite: Suite, inputs: Inputs): Keys {
  const parts = suite.parts?.() ?? [{ name: suite.name, files: [] }]
  if (parts.length === 0) throw new Error(`the suite ${suite.name} has no tests`)
  return Object.fromEntries(parts.map((part) => [part.name, inputs.keyOf(suite, part)]))
}

function judge(passes: Passes, keys: Keys, lacks: string[], log: string): Row {
  const [{ last }, open, count] = [passes, passes.listOpen(keys), Object.keys(keys).length]
  if (lacks.length > 0) return { result: 'NOT RUN', remark: `it needs ${lacks.join(', ')}` }
  if (open.length === 0) {
    const ran = Object.keys(last!.keys).length
    return ran < count
      ? { result: 'passed', remark: `its last run took ${ran} of ${count} parts` }
      : { result: 'passed' }
  }
  if (last === undefined) return { result: 'NOT RUN' }
  const left = count > 1 ? `${open.length} of ${count} parts are left; ` : ''
  if (!open.some((name) => last.keys[name] === keys[name]))
    return { result: 'NOT RUN', remark: `${left}its inputs have changed` }
  return last.hasPassed === false
    ? { result: 'FAILED', remark: `${left}${log}` }
    : { result: 'NOT RUN', remark: `${left}it did not finish` }
}

function runSuite(suite: Suite, list: string, { root, folder }: Options): { hasPassed: boolean; minutes: number } {
  const started = performance.now()
  // With CI set, a test that skips itself fails. The seeds and sizes are the fixed ones, whatever the shell has set.
  const fixed = { CI: 'true', TEST_SEED: undefined, TEST_ROUNDS: undefined }
  const env = { ...process.env, ...fixed, PATH: pathFor(suite), TEST_PASSED: list }
  const script = `set -o pipefail; echo "== $2"; (${suite.command}) 2>&1 | tee "$1"`
  const args = ['-c', script, 'bash', resolve(logOf(suite, folder)), suite.name]
  const { status } = spawnSync('bash', args, { cwd: root, stdio: ['ignore', 1, 2], env })
  return { hasPassed: status === 0, minutes: (performance.now() - started) / 60_000 }
}
