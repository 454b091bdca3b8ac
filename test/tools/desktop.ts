import { spawnSync } from 'node:child_process'
import { existsSync, globSync, statSync } from 'node:fs'
import { bundle } from '../../bootstrap/build/bundle.js'
import { MOCHA } from './runner/mocha.ts'

/**
 * Tests the package that `npm run build:desktop` has made. The tests get their own mounts, network and processes, so
 * the installation leaves nothing on this machine. Arguments go to mocha.
 */
/** A file of each Debian package that the tests need. */
const PACKAGES = {
  'at-spi2-core': '/usr/libexec/at-spi-bus-launcher',
  dbus: '/usr/bin/dbus-daemon',
  dunst: '/usr/bin/dunst',
  imagemagick: '/usr/bin/import',
  iproute2: '/bin/ip',
  'python3-dbus': '/usr/lib/python3/dist-packages/dbus',
  'python3-gi': '/usr/lib/python3/dist-packages/gi',
  trayer: '/usr/bin/trayer',
  xdotool: '/usr/bin/xdotool',
  'xdg-utils': '/usr/bin/xdg-open',
  'desktop-file-utils': '/usr/bin/update-desktop-database',
  xvfb: '/usr/bin/Xvfb',
}

const [deb] = globSync('.kairos/desktop/*.deb').sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)
const absent = Object.entries(PACKAGES).flatMap(([name, file]) => (existsSync(file) ? [] : [name]))
const missing = [
  ...(deb === undefined ? ['the package: npm run build:desktop'] : []),
  ...(process.getuid?.() === 0 ? [] : ['the rights of root on Linux, to install the package']),
  ...(absent.length > 0 ? [`apt-get install ${absent.join(' ')}`] : []),
]
if (missing.length > 0) {
  console.error(`No test ran, because these are missing:\n  ${missing.join('\n  ')}`)
  process.exit(1)
}
await bundle()
const apart = ['--mount', '--net', '--pid', '--kill-child', '--mount-proc']
const mocha = [MOCHA, '--exit', '--bail', '--fail-zero', 'test/desktop/*.test.ts', ...process.argv.slice(2)]
const env = { ...process.env, TEST_DEB: deb }
process.exitCode =
  spawnSync('unshare', [...apart, process.execPath, ...mocha], { stdio: 'inherit', env }).status === 0 ? 0 : 1
