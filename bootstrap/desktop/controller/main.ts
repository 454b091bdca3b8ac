// The controller of the desktop application. The native shell starts it with the shell's path, and with whether the
// application starts at login.
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { Application } from './application.ts'
import { Kairos } from './kairos.ts'
import { isOnBattery } from './power.ts'

/** Only Linux tells the source of power without starting a program. */
const LOOK_EVERY_MS = process.platform === 'linux' ? 10_000 : 60_000

const [program = '', startsAtLogin] = process.argv.slice(2)
const kairos = new Kairos(join(import.meta.dirname, 'app', 'node', 'bin.js'))
const application = new Application(kairos, program, startsAtLogin === 'true')
const installation = (): number | undefined => statSync(import.meta.filename, { throwIfNoEntry: false })?.ctimeMs
const installed = installation()

application.node.setOnBattery(await isOnBattery())
await application.start()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => void application.end())
setInterval(async () => {
  // A node loads parts of itself on first use, so it must not outlive an upgrade or the removal of the package.
  const now = installation()
  if (now !== installed) await application.end(now === undefined)
  else application.node.setOnBattery(await isOnBattery())
}, LOOK_EVERY_MS)
