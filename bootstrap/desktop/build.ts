// `npm run build:desktop` makes the package of the desktop application in `.kairos/desktop` (docs/extras/desktop.md).
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { BuildError, main, say } from '../../wasm/build/run.ts'
import { makeDeb } from './deb.ts'
import { OUT, ROOT, stageResources, stageScreen } from './stage.ts'

const SHELL = join(ROOT, 'bootstrap/desktop/shell')
const MANIFEST = join(SHELL, 'Cargo.toml')

const answers = (command: string, ...args: string[]): boolean => spawnSync(command, args).status === 0

function missingTools(): string[] {
  const needed = /^rust-version = "1\.(\d+)"$/m.exec(readFileSync(MANIFEST, 'utf8'))![1]!
  const rust = spawnSync('cargo', ['--version'], { cwd: SHELL, encoding: 'utf8' }).stdout ?? ''
  const hasRust = Number(/^cargo 1\.(\d+)/.exec(rust)?.[1]) >= Number(needed)
  const packages = {
    'build-essential': answers('cc', '--version'),
    'pkg-config': answers('pkg-config', '--version'),
    'libwebkit2gtk-4.1-dev': answers('pkg-config', '--exists', 'webkit2gtk-4.1'),
    'libayatana-appindicator3-dev': answers('pkg-config', '--exists', 'ayatana-appindicator3-0.1'),
    dpkg: answers('dpkg-deb', '--version'),
  }
  const absent = Object.entries(packages).flatMap(([name, isThere]) => (isThere ? [] : [name]))
  return [
    ...(hasRust ? [] : [`Rust 1.${needed} or newer: install it with rustup (https://rustup.rs)`]),
    ...(process.platform === 'linux' && absent.length > 0 ? [`sudo apt-get install ${absent.join(' ')}`] : []),
  ]
}

await main('build:desktop', async () => {
  const missing = missingTools()
  if (missing.length > 0) throw new BuildError(['these are missing:', ...missing].join('\n  '))
  say('Kairos')
  if (spawnSync('npm run --silent build', { cwd: ROOT, shell: true, stdio: 'inherit' }).status !== 0)
    throw new BuildError('`npm run build` failed, see above')
  await stageResources()
  stageScreen()
  if (process.platform !== 'linux')
    throw new BuildError('only a .deb can be made. The files are ready for Tauri’s bundler: see docs/extras/desktop.md')
  say('the shell; its first build takes about ten minutes')
  const target = resolve(process.env['CARGO_TARGET_DIR'] ?? join(OUT, 'target'))
  const cargo = spawnSync('cargo', ['build', '--release', '--locked', '--target-dir', target], {
    cwd: SHELL,
    stdio: 'inherit',
  })
  if (cargo.status !== 0) throw new BuildError('`cargo build` failed, see above')
  say('the package')
  process.stdout.write(`${makeDeb(join(target, 'release/kairos-desktop'))}\n`)
})
