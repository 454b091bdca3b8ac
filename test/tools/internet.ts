import { spawnSync } from 'node:child_process'
import { bundle } from '../../bootstrap/build/bundle.js'
import { missingRequirements } from '../internet/harness/index.ts'
import { MOCHA } from './runner/mocha.ts'

/**
 * Runs the tests that put nodes behind routers. Arguments go to mocha: `npm test -- internet -g relay`.
 * `--requirements` only checks the machine. The exit code is 1 if a test failed or if none could run.
 */

const missing = missingRequirements()
if (missing.length > 0) {
  console.error(`No test ran, because this machine cannot build a test network:\n  ${missing.join('\n  ')}`)
  process.exit(1)
}
const args = process.argv.slice(2)
if (!args.includes('--requirements')) {
  await bundle()
  const line = [MOCHA, '--exit', '--fail-zero', '--timeout', '600000', 'test/internet/**/*.test.ts', ...args]
  process.exitCode = spawnSync(process.execPath, line, { stdio: 'inherit' }).status === 0 ? 0 : 1
}
