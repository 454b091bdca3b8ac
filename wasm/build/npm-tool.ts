import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { copyFile, mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { homedir } from 'node:os'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { BuildError, say } from './run.ts'

/** What builds and tests install lies outside the checkout, so that `npm install` stays small, and is kept for later runs. */
export const CACHE = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'kairos', 'tests')

const MANIFESTS = ['package.json', 'package-lock.json']

/**
 * Runs npm in a new folder, unless an earlier run has. The folder appears only when it is whole, so several processes
 * may ask for it at once.
 *
 * @param prepare - writes the files that npm needs
 * @returns the folder
 */
export async function installOnce(name: string, args: string[], prepare: (folder: string) => unknown): Promise<string> {
  const folder = join(CACHE, name)
  if (existsSync(folder)) return folder
  await mkdir(CACHE, { recursive: true })
  const work = await mkdtemp(`${folder}-`)
  try {
    await prepare(work)
    const options = ['--prefix', work, '--prefer-offline', '--no-audit', '--no-fund', '--ignore-scripts']
    await runNpm([...args, ...options], work)
    await rename(work, folder).catch((error) => existsSync(folder) || Promise.reject(error))
  } finally {
    await rm(work, { recursive: true, force: true })
  }
  return folder
}

async function runNpm(args: string[], cwd: string): Promise<void> {
  // On Windows, `npm` is a batch file that only a shell can start.
  const script = process.platform === 'win32' ? process.env['npm_execpath'] : undefined
  const [program, words] = script === undefined ? ['npm', args] : [process.execPath, [script, ...args]]
  await promisify(execFile)(program, words, { cwd })
}

/**
 * @param pins - a folder with the tool's `package.json` and `package-lock.json`
 * @returns the folder in which {@link installTool} puts exactly these versions
 */
export function toolFolder(pins: string): string {
  const hash = createHash('sha256')
  for (const name of MANIFESTS) hash.update(readFileSync(join(pins, name)))
  return join(CACHE, `${basename(pins)}-${hash.digest('hex').slice(0, 16)}`)
}

/**
 * Installs a tool on its first use. `npm ci` refuses any package whose version or hash is not that of the lock file.
 *
 * @returns the folder that has the tool's `node_modules`
 * @throws {BuildError}
 */
export async function installTool(pins: string): Promise<string> {
  try {
    return await installOnce(basename(toolFolder(pins)), ['ci', '--loglevel=error'], async (work) => {
      say(`Installing ${basename(pins)} into ${CACHE}, because this is its first use.`)
      for (const name of MANIFESTS) await copyFile(join(pins, name), join(work, name))
    })
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: string }
    const lock = join(pins, 'package-lock.json')
    throw new BuildError(
      `npm could not install ${basename(pins)} as ${lock} pins it. Its first use needs the npm registry.\n${stderr || message}`,
    )
  }
}
