import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fail, must, npm, ROOT, say } from './tools.ts'

const MAX_PACKAGES = 480
const MAX_MEGABYTES = 155
const MAY_RUN_SCRIPTS = ['classic-level']
/** In the names of modules that stand in for the real ones in simulations. */
const ONLY_SIMULATED = '.tokens.'

/**
 * Installs as a stranger does, from git and into a folder that knows nothing of Kairos: npm clones, builds and packs.
 *
 * @returns the folder
 */
export function installFromGit(folder: string, repository: string): string {
  const app = join(folder, 'app')
  mkdirSync(app)
  writeFileSync(join(app, 'package.json'), JSON.stringify({ type: 'module' }))
  const flags = ['--allow-git=root', '--omit=dev', '--prefer-offline', '--no-audit', '--no-fund']
  must(npm(app, ['install', ...flags, `git+file://${repository}`]))
  return app
}

/** Holds what came along against its limits. */
export function checkInstall(app: string): void {
  const modules = join(app, 'node_modules')
  const packages = packagesIn(modules)
  const megabytes = Math.round(sizeOf(modules) / 1e6)
  say(`${packages.length} packages (at most ${MAX_PACKAGES}), ${megabytes} MB (at most ${MAX_MEGABYTES})`)
  if (packages.length > MAX_PACKAGES) fail('too many packages')
  if (megabytes > MAX_MEGABYTES) fail('too large')
  checkVersions(packages)
  const native = packages.filter((directory) =>
    /[\\/](@react-native|metro)[\\/]?/.test(directory.slice(modules.length)),
  )
  if (native.length > 0) fail(`React Native is there: ${native.join(', ')}`)
  const scripted = packages.filter(hasInstallScript).map((directory) => basename(directory))
  const unexpected = scripted.filter((name) => !MAY_RUN_SCRIPTS.includes(name))
  if (unexpected.length > 0) fail(`install scripts in ${unexpected.join(', ')}`)
}

/** Every installed library has a version that the lock file names, and so one that the tests have run. */
function checkVersions(packages: string[]): void {
  const read = (file: string) => JSON.parse(readFileSync(file, 'utf8'))
  const locked = Object.entries<{ name?: string; version: string }>(read(join(ROOT, 'package-lock.json')).packages)
  const tested = new Set(
    locked.map(([path, { name, version }]) => `${name ?? path.split('node_modules/').at(-1)}@${version}`),
  )
  const installed = packages.map((directory) => read(join(directory, 'package.json')))
  const others = installed
    .map(({ name, version }) => `${name}@${version}`)
    .filter((id) => !tested.has(id) && !id.startsWith('kairos-mesh@'))
  if (others.length > 0) fail(`these versions are not in package-lock.json: ${others.join(', ')}`)
  say('every library has the version of package-lock.json')
}

/** The engines are built files that no compiler copies; how to build them is not for who installs. */
export function checkEngines(app: string): void {
  const packed = join(app, 'node_modules/kairos-mesh/dist/wasm')
  const committed = join(ROOT, 'wasm/modules')
  const built = readdirSync(committed).filter((name) => /\.(wasm|js|d\.ts)$/.test(name))
  const files = built.filter((name) => !name.includes(ONLY_SIMULATED))
  const lost = files.filter((name) => !sameBytes(join(committed, name), join(packed, 'modules', name)))
  if (files.length === 0 || lost.length > 0) fail(`not packed from wasm/modules: ${lost.join(', ') || 'anything'}`)
  const forged = readdirSync(join(packed, 'modules')).filter((name) => name.includes(ONLY_SIMULATED))
  if (forged.length > 0) fail(`packed, though signatures mean nothing there: ${forged.join(', ')}`)
  if (existsSync(join(packed, 'build'))) fail('wasm/build is packed')
  say(`${files.length} files of wasm/modules, unaltered`)
}

function sameBytes(one: string, other: string): boolean {
  return existsSync(other) && readFileSync(one).equals(readFileSync(other))
}

/** Directories of installed packages. */
function packagesIn(modules: string): string[] {
  const names = readdirSync(modules, { withFileTypes: true }).filter((entry) => entry.isDirectory())
  return names.flatMap(({ name }) => {
    const directory = join(modules, name)
    if (name.startsWith('@')) return packagesIn(directory)
    if (!existsSync(join(directory, 'package.json'))) return []
    const inner = join(directory, 'node_modules')
    return [directory, ...(existsSync(inner) ? packagesIn(inner) : [])]
  })
}

function hasInstallScript(directory: string): boolean {
  const { scripts = {} } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { scripts?: object }
  return (
    ['preinstall', 'install', 'postinstall'].some((name) => name in scripts) ||
    existsSync(join(directory, 'binding.gyp'))
  )
}

/** @returns bytes on disk, a file with several names counted once */
function sizeOf(directory: string): number {
  const seen = new Map<number, number>()
  for (const entry of readdirSync(directory, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue
    const { ino, blocks } = statSync(join(entry.parentPath, entry.name))
    seen.set(ino, blocks * 512)
  }
  return [...seen.values()].reduce((sum, bytes) => sum + bytes, 0)
}
