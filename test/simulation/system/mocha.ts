// Runs a test file on the simulated system: node test/simulation/system/mocha.ts FILE [--grep TEXT] [--bail] ...
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { SEED } from '../../helpers/seeds.ts'
import { bootForStage } from './stage/boot.ts'

const { values: flags, positionals: files } = parseArgs({
  allowPositionals: true,
  options: {
    bail: { type: 'boolean', short: 'b' },
    grep: { type: 'string', short: 'g' },
    fgrep: { type: 'string', short: 'f' },
    invert: { type: 'boolean', short: 'i' },
    timeout: { type: 'string', short: 't' },
    'dry-run': { type: 'boolean' },
    'forbid-pending': { type: 'boolean' },
    exit: { type: 'boolean' },
  },
})

const system = await bootForStage({ seed: SEED })
// Mocha is loaded after the boot, so that its steps are events and its timeouts are in virtual time.
const { default: Mocha } = await import('mocha')
const require = createRequire(import.meta.url)
const mocha = new Mocha({
  timeout: require('../../../package.json').mocha.timeout,
  reporter: require('../../tools/reporter.cjs'),
  forbidOnly: true,
  dryRun: flags['dry-run'],
  forbidPending: flags['forbid-pending'],
  ...flags,
})
mocha.files = files.map((file) => resolve(file))
await Promise.race([mocha.loadFilesAsync(), system.failure])

const { promise: ended, resolve: end } = Promise.withResolvers<number>()
// The times of files in TEST_COUNTS are added to those of other tests, so they must be real.
let lastNs = process.hrtime.bigint()
function measure(runnable: Mocha.Runnable): void {
  const nowNs = process.hrtime.bigint()
  runnable.duration = Math.round(Number(nowNs - lastNs) / 1e6)
  lastNs = nowNs
}
mocha.run(end).prependListener('test end', measure).prependListener('hook end', measure)

const failures = await Promise.race([ended, system.failure]).catch((error: unknown) => {
  console.error(error)
  return 1
})
const kept = system.close({ keep: failures > 0 })
console.log(`seed ${SEED}, ${Math.round(system.nowMs / 1000)} s of virtual time, digest ${system.digest()}`)
if (kept !== undefined) console.log(`${system.root} was copied to ${kept}`)
process.stdout.write('', () => process.exit(failures > 0 ? 1 : 0))
