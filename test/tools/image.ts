import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { buildImage, buildProgram, ensureKeys } from '../../bootstrap/appliance/build.ts'
import { DEFAULT_CACHE, missing, ROOT } from '../../bootstrap/appliance/tools.ts'
import { GUEST_ADDRESS, HOST_ADDRESS, IMAGES, missingToBoot } from '../image/machine.ts'
import { MOCHA } from './runner/mocha.ts'

/**
 * Builds the appliance and boots it. The exit code is 0 when all tests have passed, and 1 when one failed or none could
 * run. `--no-build` uses the images of the last run. Other arguments are handed to mocha.
 */
const BUILDS = [
  { name: 'first', variant: 'plain', version: '0.1.0', extras: [] },
  { name: 'bad', variant: 'plain', version: '0.2.0', extras: ['crashing-node'] },
  // The other nodes of the cell run this checkout, and take only a newer release.
  { name: 'good', variant: 'plain', version: '8.0.0', extras: [] },
  { name: 'kiosk', variant: 'kiosk', version: '0.1.0', extras: [] },
] as const

const lacking = [...missing(), ...missingToBoot()]
if (lacking.length > 0) {
  console.error(`no test ran. This machine lacks:\n${lacking.map((what) => `  ${what}`).join('\n')}`)
  process.exit(1)
}
const given = process.argv.slice(2)
if (!given.includes('--no-build')) {
  const keys = join(IMAGES, 'keys')
  ensureKeys(keys)
  buildProgram()
  for (const { name, variant, version, extras } of BUILDS) {
    const layers = ['slow-machine', ...extras].map((extra) => join(ROOT, 'test/image', extra))
    buildImage({ variant, version, keys, extras: layers, cache: DEFAULT_CACHE, output: join(IMAGES, name) })
  }
}
// QEMU forwards only connections that come from 127.0.0.1 in a way that the guest can answer.
const addresses = [GUEST_ADDRESS, HOST_ADDRESS].map((address) => `ip route add local ${address} dev lo src 127.0.0.1`)
const isolate = ['--net', 'sh', '-c', ['ip link set lo up', ...addresses, 'exec "$@"'].join(' && '), 'sh']
// An emulated node would miss the time limits of handshakes and elections, so all clocks run at a fifth of their speed.
const slowTime = ['env', 'NO_FAKE_STAT=1', 'faketime', '-m', '-f', '+0 x0.2']
const mocha = [
  MOCHA,
  '--timeout',
  '0',
  '--bail',
  'test/image/*.test.ts',
  ...given.filter((word) => word !== '--no-build'),
]
process.exitCode =
  spawnSync('unshare', [...isolate, ...slowTime, process.execPath, ...mocha], { stdio: 'inherit' }).status === 0 ? 0 : 1
