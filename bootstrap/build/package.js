// Builds `dist`, from which an installed package runs: the compiled sources, the engines, the page and the bundled program.
import { spawnSync } from 'node:child_process'
import { cpSync, globSync, rmSync } from 'node:fs'

/** Each step has its own process, because a later step imports what an earlier one has written. */
function run(...args) {
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
}

console.error('Building the package into dist, which takes about a minute.\nCompiling the sources.')
rmSync('dist', { recursive: true, force: true })
run('node_modules/typescript-native/bin/tsc', '-p', 'test/tools/tsconfig.build.json')
// The modules with `.tokens.` in their names check no signatures, and serve only simulations.
for (const file of globSync('wasm/modules/*.{wasm,js,d.ts}'))
  if (!file.includes('.tokens.')) cpSync(file, `dist/${file}`)
// These run inside QuickJS, and are read as text.
for (const file of globSync('node/extras/compute/*/guest/*.js')) cpSync(file, `dist/${file}`)
const STEPS = {
  'client-types': 'Writing the types of the client.',
  'prune-types': 'Removing the types that no library exports.',
  page: 'Building the page.',
  bundle: 'Bundling the program.',
}
// Notes go to stderr, because scripts read the name of the file from the output of `npm pack`.
for (const [step, note] of Object.entries(STEPS)) {
  console.error(note)
  run(`bootstrap/build/${step}.js`)
}
