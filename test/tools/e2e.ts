import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { buildImage, cleanUp, missing } from '../e2e/engine.ts'
import { MOCHA } from './runner/mocha.ts'

/**
 * Runs the tests in containers. The exit code is 0 when all have passed, and 1 when one failed or when none could run.
 * What is given is handed to mocha: `npm test -- e2e -g leader`.
 */

const lacking = missing()
if (lacking.length > 0) {
  console.error(`no test ran. This machine lacks:\n${lacking.map((what) => `  ${what}`).join('\n')}`)
  process.exit(1)
}
cleanUp()
console.log('building the image')
buildImage()
const env = { ...process.env, TESTCONTAINERS_RYUK_DISABLED: 'true' }
const child = spawn(
  process.execPath,
  [MOCHA, '--timeout', '900000', 'test/e2e/**/*.test.ts', ...process.argv.slice(2)],
  {
    stdio: 'inherit',
    env,
  },
)
// A terminal signals both; mocha ends its tests, and what they leave goes here.
process.on('SIGINT', () => undefined)
const [code] = (await once(child, 'exit')) as [number | null]
cleanUp()
process.exitCode = code === 0 ? 0 : 1
