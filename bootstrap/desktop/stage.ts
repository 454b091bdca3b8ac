/** Collects what the application carries. Nothing here depends on the kind of package. */
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, relative, resolve, sep } from 'node:path'
import { crc32, deflateSync } from 'node:zlib'
import { build } from 'esbuild'
import { fetchNode } from '../release/shipped-node.ts'
import { drawIcon } from './controller/icon.ts'

export const ROOT = resolve(import.meta.dirname, '../..')
export const OUT = join(ROOT, '.kairos/desktop')
export const RESOURCES = join(OUT, 'resources')
export const PACKAGE: { version: string; files: string[] } = JSON.parse(
  readFileSync(join(ROOT, 'package.json'), 'utf8'),
)

/** Only compilers, editors and people read these. */
const UNUSED = /(\.map|\.[cm]?ts|\.min\.js|^(readme|changelog).*\.md)$/i
const ICON_SIZE = 256

export interface Target {
  directory: string
  /** The platform and the processor of the Node to carry, such as `win32-x64`. */
  system: string
  /** Native modules are carried if the name of their directory begins with this, such as `win32-x64`. */
  platform: string
  /** The source of `controller.js`. */
  controller: string
  /** `kairos update` shows this line instead of replacing files that a package manager owns. */
  updateAdvice: string
}

const THIS_MACHINE: Target = {
  directory: RESOURCES,
  system: `${process.platform}-${process.arch}`,
  platform: process.platform,
  controller: join(import.meta.dirname, 'controller/main.ts'),
  updateAdvice: 'install a newer package of the desktop application over this one',
}

export async function stageResources(target = THIS_MACHINE): Promise<void> {
  const { directory, system, platform, controller, updateAdvice } = target
  const app = join(directory, 'app')
  rmSync(directory, { recursive: true, force: true })
  const { program, licence } = fetchNode(system)
  cpSync(program, join(directory, basename(program)))
  cpSync(licence, join(directory, 'LICENSE-NODE'))
  const matching = (patterns: string[]): string[] => globSync(patterns, { cwd: ROOT })
  const left = new Set(matching(PACKAGE.files.filter((one) => one.startsWith('!')).map((one) => one.slice(1))))
  for (const path of matching(['package.json', ...PACKAGE.files.filter((one) => !one.startsWith('!'))]))
    cpSync(join(ROOT, path), join(app, path), { recursive: true, filter: (file) => !left.has(relative(ROOT, file)) })
  for (const path of libraries()) {
    const from = join(ROOT, path)
    cpSync(from, join(app, path), {
      recursive: true,
      dereference: true,
      filter: (file) => isUsed(relative(from, file), platform),
    })
  }
  writeFileSync(join(app, 'installed-by'), `${updateAdvice}\n`)
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }\n')
  const outfile = join(directory, 'controller.js')
  await build({ entryPoints: [controller], outfile, bundle: true, platform: 'node', format: 'esm' })
}

/** @returns the directories of the installed packages that the lock file marks neither as optional nor as for development */
function libraries(): string[] {
  const lock = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'))
  return Object.entries<{ dev?: true; devOptional?: true; optional?: true }>(lock.packages)
    .filter(
      ([path, { dev, devOptional, optional }]) => path.startsWith('node_modules/') && !dev && !devOptional && !optional,
    )
    .map(([path]) => path)
    .filter((path) => existsSync(join(ROOT, path)))
}

/** @param path - within a package. The packages inside it have their own entries in the lock file. */
function isUsed(path: string, platform: string): boolean {
  const [first, second] = path.split(sep)
  if (first === 'prebuilds') return second?.startsWith(platform) ?? true
  return first !== 'node_modules' && !UNUSED.test(basename(path))
}

/** The shell is compiled with these files, so they are rewritten only when they change. */
export function stageScreen(): void {
  const own = globSync(join(import.meta.dirname, 'screen/*'))
  const files = [...own, join(ROOT, 'dist/page/page.css'), join(ROOT, 'dist/page/icon.svg')]
  mkdirSync(join(OUT, 'screen'), { recursive: true })
  for (const file of files) update(join(OUT, 'screen', basename(file)), readFileSync(file))
  update(join(OUT, 'icon.png'), iconAsPng())
  update(join(OUT, 'icon.ico'), iconAsIco())
}

/** An icon for Windows is a header of 22 bytes, and then the picture. */
export function iconAsIco(): Buffer {
  const png = iconAsPng()
  const header = Buffer.from('00000100010000000000010020000000000016000000', 'hex')
  header.writeUInt32LE(png.length, 14)
  return Buffer.concat([header, png])
}

function update(file: string, bytes: Buffer): void {
  if (!existsSync(file) || !readFileSync(file).equals(bytes)) writeFileSync(file, bytes)
}

/** Tauri needs an icon with an alpha channel, which that of the page lacks. */
function iconAsPng(): Buffer {
  const number = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, '0'), 'hex')
  const chunk = (type: string, data: Buffer): Buffer => {
    const body = Buffer.concat([Buffer.from(type), data])
    return Buffer.concat([number(data.length), body, number(crc32(body))])
  }
  const [pixels, width] = [drawIcon('in sync', ICON_SIZE), ICON_SIZE * 4]
  const rows = Array.from({ length: ICON_SIZE }, (_, y) => [Buffer.of(0), pixels.subarray(y * width, (y + 1) * width)])
  return Buffer.concat([
    Buffer.from('89504e470d0a1a0a', 'hex'),
    chunk('IHDR', Buffer.concat([number(ICON_SIZE), number(ICON_SIZE), Buffer.of(8, 6, 0, 0, 0)])),
    chunk('IDAT', deflateSync(Buffer.concat(rows.flat()))),
    chunk('IEND', Buffer.alloc(0)),
  ])
}
