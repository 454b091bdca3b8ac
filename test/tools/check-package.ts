import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { checkCommand, checkVerbs } from './package/command.ts'
import { checkEngines, checkInstall, installFromGit } from './package/install.ts'
import { checkLibraries } from './package/library.ts'
import { checkLock, commitCheckout } from './package/source.ts'
import { say } from './package/tools.ts'

/**
 * Installs this checkout from git into an empty folder, as a stranger would, and uses all that it offers. With
 * `--into FOLDER`, the installation stays in `FOLDER/app`, and the caller runs the verbs on it (see `.ci/run`).
 */
const { into } = parseArgs({ options: { into: { type: 'string' } } }).values
const folder = realpathSync(into ?? mkdtempSync(join(tmpdir(), 'kairos-package-')))
try {
  checkLock(folder)
  const app = installFromGit(folder, commitCheckout(folder))
  checkInstall(app)
  checkEngines(app)
  await checkLibraries(app, await checkCommand(app))
  if (into === undefined) checkVerbs(app)
  say(`${Math.round(performance.now() / 1000)} s`)
} finally {
  if (into === undefined) rmSync(folder, { recursive: true, force: true })
}
