import { spawnSync } from 'node:child_process'
import { createReadStream, createWriteStream, globSync } from 'node:fs'
import { cp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join, relative, sep } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { writeTar, type TarEntry } from '../../node/files/content/tar/write.ts'
import { CodedError } from '../../protocols/shared/errors.ts'

const CHECKOUT = join(import.meta.dirname, '../..')
/** No node reads these. A release runs with the Node that started the installed program. */
const UNUSED = [
  'node_modules/.bin',
  'dist/*/light.json',
  'node_modules/**/*.{map,d.ts,d.cts,d.mts}',
  'package-lock.json',
]

/** Builds this checkout as `npm pack` does, and adds the libraries of its lock file. @returns the program's directory */
export async function buildProgram(scratch: string, version: string): Promise<string> {
  const program = join(scratch, 'program')
  npm(CHECKOUT, 'run', 'build')
  const { files } = JSON.parse(await readFile(join(CHECKOUT, 'package.json'), 'utf8')) as { files: string[] }
  const packed = files.filter((pattern) => !pattern.startsWith('!'))
  for (const name of globSync([...packed, 'package{,-lock}.json', 'README.md'], { cwd: CHECKOUT }))
    await cp(join(CHECKOUT, name), join(program, name), { recursive: true })
  // No install script has to run, because classic-level comes with its binaries for all systems.
  npm(program, 'ci', '--omit=dev', '--omit=optional', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund')
  for (const name of globSync(UNUSED, { cwd: program })) await rm(join(program, name), { recursive: true, force: true })
  const manifest = join(program, 'package.json')
  await writeFile(manifest, JSON.stringify({ ...JSON.parse(await readFile(manifest, 'utf8')), version }, null, 2))
  return program
}

/** Writes the regular files of a program's directory into a compressed archive. */
export async function packProgram(directory: string, archive: string): Promise<void> {
  async function* entries(): AsyncIterable<TarEntry> {
    yield { path: 'kairos', type: 'directory', size: 0 }
    const found = await readdir(directory, { recursive: true, withFileTypes: true })
    for (const file of found
      .filter((entry) => !entry.isSymbolicLink())
      .map((entry) => join(entry.parentPath, entry.name))
      .sort()) {
      const [path, about] = [`kairos/${relative(directory, file).replaceAll(sep, '/')}`, await stat(file)]
      if (about.isDirectory()) yield { path, type: 'directory', size: 0 }
      else
        yield {
          path,
          type: 'file',
          size: about.size,
          mode: about.mode & 0o100 ? 0o755 : 0o644,
          content: createReadStream(file),
        }
    }
  }
  await pipeline(writeTar(entries()), createGzip(), createWriteStream(archive))
}

function npm(cwd: string, ...args: string[]): void {
  // An outer `npm run` names its own project in these variables.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^npm_(package_|config_local_prefix)/.test(name)),
  )
  const { status, stdout } = spawnSync('npm', [...args, '--loglevel=error'], {
    cwd,
    env,
    encoding: 'utf8',
    maxBuffer: Infinity,
    stdio: ['ignore', 'pipe', 2],
    shell: process.platform === 'win32',
  })
  if (status === 0) return
  process.stderr.write(stdout ?? '')
  throw new CodedError('E_IO', `npm ${args.join(' ')} has failed in ${cwd}`, { hint: 'its messages above say why' })
}
