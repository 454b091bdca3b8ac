import { createHash } from 'node:crypto'
import { chmodSync, copyFileSync, existsSync, globSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs'
import { rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fetchNode } from '../release/shipped-node.ts'
import { cached, debianTree, inTools, ROOT, run, SOURCE } from './tools.ts'

export interface ImageOptions {
  variant: 'plain' | 'kiosk'
  version: string
  /** The folder of the Secure Boot key, which `ensureKeys` has filled. */
  keys: string
  /** Folders that are laid over the root, in this order. */
  extras: string[]
  cache: string
  output: string
}

export interface ImageFiles {
  disk: string
  compressed: string
  update: string
}

const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string; files: string[] }
export const PACKAGE_VERSION = manifest.version

/** Only compilers, editors and tests read these, or they are for other systems. */
const UNUSED_FILES = [
  '**/*.{map,d.ts,d.cts,d.mts,pem}',
  '**/{README,readme,CHANGELOG,changelog}*',
  'classic-level/{deps,prebuilds/!(linux-x64)}',
]

/** @returns whether the key is new */
export function ensureKeys(folder: string): boolean {
  const [key, certificate] = [join(folder, 'secure-boot.key'), join(folder, 'secure-boot.crt')]
  if (existsSync(key) && existsSync(certificate)) return false
  if (existsSync(key) || existsSync(certificate))
    throw new Error(`${folder} must hold both secure-boot.key and secure-boot.crt. Restore the missing file.`)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const request = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '36500', '-subj', '/CN=Kairos appliance']
  run('openssl', [...request, '-keyout', key, '-out', certificate])
  chmodSync(key, 0o600)
  return true
}

/** Builds `dist`, which `buildImage` takes the program from. */
export function buildProgram(): void {
  console.error('building the program')
  run('npm', ['run', 'build'], ROOT)
}

export function buildImage(options: ImageOptions): ImageFiles {
  const { variant, version, keys, extras, cache, output } = options
  const isKiosk = variant === 'kiosk'
  const tools = debianTree(cache, ['tools'])
  const system = debianTree(cache, isKiosk ? ['system', 'kiosk'] : ['system'])
  const work = mkdtempSync(join(cache, 'build-'))
  try {
    console.error(`assembling version ${version}`)
    const root = join(work, 'root')
    // Only files in /etc are changed in place, so the others can be links into the cache.
    run('cp', ['-al', system, root])
    rmSync(join(root, 'etc'), { recursive: true })
    run('cp', ['-a', join(system, 'etc'), root])
    const program = join(work, 'program')
    layProgram(program, version)
    const layers = [program, join(SOURCE, 'system'), ...(isKiosk ? [join(SOURCE, 'kiosk')] : []), ...extras]
    for (const layer of layers) lay(layer, root)
    run('cp', ['-al', join(libraries(cache), 'node_modules'), join(root, 'usr/lib/kairos')])
    // systemd sorts a version with a tilde before the release, as npm does one with a hyphen.
    inTools(tools, { build: work, keys, source: SOURCE }, [
      'bash',
      '/source/assemble',
      variant,
      version.replace('-', '~'),
    ])
    const name = isKiosk ? 'kiosk-x64' : 'x64'
    const disk = join(output, `kairos-${name}.raw`)
    const files = { disk, compressed: `${disk}.zst`, update: join(output, `system-${name}.tar`) }
    mkdirSync(output, { recursive: true })
    run('mv', [join(work, 'disk.raw'), files.disk])
    run('mv', [join(work, 'disk.raw.zst'), files.compressed])
    run('mv', [join(work, 'update.tar'), files.update])
    return files
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** A checkout may belong to any user and be private. In the image, root owns its files and everybody reads them. */
function lay(layer: string, root: string): void {
  const pack = 'tar -C "$1" -c --owner=0 --group=0 --mode=u=rwX,go=rX .'
  run('bash', ['-o', 'pipefail', '-c', `${pack} | tar -C "$2" -xp --keep-directory-symlink`, 'lay', layer, root])
}

/** Lays out what the npm package holds, with its Node and its systemd unit. */
function layProgram(layer: string, version: string): void {
  const home = join(layer, 'usr/lib/kairos')
  const copy = (from: string, to: string) => {
    mkdirSync(dirname(to), { recursive: true })
    run('cp', ['-r', from, to])
  }
  const packed = manifest.files.filter((pattern) => !pattern.startsWith('!'))
  const unpacked = manifest.files.filter((pattern) => pattern.startsWith('!')).map((pattern) => pattern.slice(1))
  for (const name of globSync(packed, { cwd: ROOT })) copy(join(ROOT, name), join(home, name))
  for (const name of globSync(unpacked, { cwd: home })) rmSync(join(home, name), { recursive: true })
  writeFileSync(join(home, 'package.json'), JSON.stringify({ ...manifest, version }))
  copy(fetchNode('linux-x64').program, join(layer, 'usr/bin/node'))
  copy(join(ROOT, 'bootstrap/systemd/kairos.service'), join(layer, 'usr/lib/systemd/system/kairos.service'))
}

/** Installs the versions of the lock file. No install script has to run, because classic-level comes with its binary. */
function libraries(cache: string): string {
  const inputs = createHash('sha256')
    .update(readFileSync(join(ROOT, 'package-lock.json')))
    .update(UNUSED_FILES.join())
  return cached(cache, 'libraries', inputs.digest('hex'), (folder) => {
    mkdirSync(folder, { recursive: true })
    for (const name of ['package.json', 'package-lock.json']) copyFileSync(join(ROOT, name), join(folder, name))
    run(
      'npm',
      ['ci', '--omit=dev', '--omit=optional', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'],
      folder,
    )
    const modules = join(folder, 'node_modules')
    for (const name of globSync(UNUSED_FILES, { cwd: modules }))
      rmSync(join(modules, name), { recursive: true, force: true })
    run('chmod', ['-R', 'go=rX', modules])
  })
}
