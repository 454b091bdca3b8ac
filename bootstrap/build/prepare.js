// npm runs this after `npm install` in a checkout, whose node starts from its sources. It also runs it
// in a folder that it installs elsewhere, the clone of a git dependency above all, and then packs that
// without `prepack`: the installed package starts from its build, so the build is made here.
import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = realpathSync(fileURLToPath(new URL('../..', import.meta.url)))
const { npm_config_local_prefix: installing = root, _PACOTE_NO_PREPARE_: isClone } = process.env

if (realpathSync(installing) !== root) build()
// The clone first gets its own install, by an npm that says so: nobody will start a node there.
else if (isClone === undefined) {
  await import('./link-bin.js')
  await import('./bundle.js').then(({ bundle }) => bundle())
  await import('./page.js').then(({ buildPage }) => buildPage())
  await import('./first-start.js')
}

/** A linked folder may have no compiler yet: its owner installs there first. */
function build() {
  if (!existsSync(new URL('../../node_modules/typescript', import.meta.url))) return
  const { status } = spawnSync('npm run build', { cwd: root, shell: true, stdio: 'inherit' })
  process.exitCode = status ?? 1
}
