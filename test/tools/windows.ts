import { spawnSync } from 'node:child_process'
import { globSync, statSync } from 'node:fs'
import { bundle } from '../../bootstrap/build/bundle.js'
import { fetchWine, missingRequirements } from '../windows/wine.ts'
import { MOCHA } from './runner/mocha.ts'

/**
 * Tests under Wine the installer that `npm run build:windows` has made. The tests get their own mounts, network and
 * processes, so nothing outlives them. Arguments go to mocha.
 */

const [installer] = globSync('.kairos/windows/kairos-*.exe').sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)
const missing = [...(installer === undefined ? ['the installer: npm run build:windows'] : []), ...missingRequirements()]
if (missing.length > 0) {
  console.error(`No test ran, because these are missing:\n  ${missing.join('\n  ')}`)
  process.exit(1)
}
if (!fetchWine()) {
  console.error('No test ran, because mmdebstrap could not fetch Wine from Debian 13. See above.')
  process.exit(1)
}
await bundle()
const apart = ['--mount', '--net', '--pid', '--kill-child', '--mount-proc']
const mocha = [MOCHA, '--exit', '--bail', '--fail-zero', 'test/windows/*.test.ts', ...process.argv.slice(2)]
// The first process of a namespace must collect orphans. A shell does, and Node does not.
const first = ['sh', '-c', '"$@"; exit $?', 'sh']
const env = { ...process.env, TEST_INSTALLER: installer }
process.exitCode =
  spawnSync('unshare', [...apart, ...first, process.execPath, ...mocha], { stdio: 'inherit', env }).status === 0 ? 0 : 1
