// npm runs this after `npm install` in a checkout, whose node starts from its sources, and after `prepack`. It also runs
// it in a folder that it installs elsewhere, the clone of a git dependency above all, and then packs that
// without `prepack`: the installed package starts from its build, so the build is made here.
import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'
import { basename } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isNodeTooOld, refuseNode } from '../../node/required-node.js'
import { deleteUnread, writeIgnoreFiles } from './slim.js'
import { linkLibraryToSources } from './source-library.js'

if (isNodeTooOld) await refuseNode()

const root = realpathSync(fileURLToPath(new URL('../..', import.meta.url)))
const { npm_config_local_prefix: installing = root, npm_command: command, _PACOTE_NO_PREPARE_: isClone } = process.env

if (realpathSync(installing) !== root) build()
else if (command === 'pack' || command === 'publish') writeIgnoreFiles(root)
// The clone first gets its own install, by an npm that says so: nobody will start a node there.
else if (isClone === undefined) {
  await import('./link-bin.js')
  linkLibraryToSources(root)
  console.error('Bundling the program, so that nodes start faster.')
  await import('./bundle.js').then(({ bundle }) => bundle())
  console.error('Building the page.')
  await import('./page.js').then(({ buildPage }) => buildPage())
  console.error("Starting a node once in a temporary directory, to fill Node's compile cache.")
  await import('./first-start.js')
}

/** A linked folder may have no compiler yet: its owner installs there first. */
function build() {
  if (!existsSync(new URL('../../node_modules/typescript', import.meta.url))) return
  const { status } = spawnSync('npm run build', { cwd: root, shell: true, stdio: 'inherit' })
  process.exitCode = status ?? 1
  // npm runs no `postpack` here, so only a clone that npm deletes afterwards may be thinned out.
  if (status === 0 && basename(root).startsWith('git-clone')) deleteUnread(root)
}
