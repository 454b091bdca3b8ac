import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { checkCommand, checkVerbs } from './package/command.ts'
import { checkEngines, checkInstall, installFromGit } from './package/install.ts'
import { checkLibraries } from './package/library.ts'
import { checkLock, commitCheckout } from './package/source.ts'
import { say } from './package/tools.ts'

/** What a stranger gets: installs this checkout from git into an empty folder, and uses all that it offers. */
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'kairos-package-')))
try {
  checkLock(folder)
  const app = installFromGit(folder, commitCheckout(folder))
  checkInstall(app)
  checkEngines(app)
  await checkLibraries(app, await checkCommand(app))
  checkVerbs(app)
  say(`${Math.round(performance.now() / 1000)} s`)
} finally {
  rmSync(folder, { recursive: true, force: true })
}
