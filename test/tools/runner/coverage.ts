import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { madeOf } from '../../../node/fresh-bundle.js'
import { findFeatures } from './features.ts'

/** npm fetches it on first use, so an installation does not pay for it. */
const C8 = 'c8@10.1.3'
const SOURCES = ['node', 'consensus', 'protocols', 'wasm']

/**
 * Runs a script, and reports which lines it and its child processes have reached.
 *
 * @param names - if these name features, the report is about all of their files; otherwise it is about the loaded sources
 * @returns the exit code
 */
export function runWithCoverage(script: string[], names: string[]): number {
  const npm = process.env['npm_execpath']
  if (npm === undefined) {
    console.error('Coverage needs npm. Run `npm test -- --coverage`.')
    return 2
  }
  const features = names.flatMap(findFeatures)
  const scope = (features.length > 0 ? features : SOURCES).map((folder) => `--include=${folder}/**/*.ts`)
  const options = ['--merge-async', '--reporter=text', '--reporter=lcov', ...scope, `--all=${features.length > 0}`]
  // The bundle has no source map. Without this list it counts as old, so nodes and commands start from the sources.
  const list = existsSync(madeOf) ? readFileSync(madeOf) : undefined
  rmSync(madeOf, { force: true })
  const args = [npm, 'exec', '--yes', '--', C8, ...options, process.execPath, ...script]
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' })
  if (list !== undefined && !existsSync(madeOf)) writeFileSync(madeOf, list)
  return status ?? 1
}
