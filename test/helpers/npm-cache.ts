import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

/** What tests install lies outside the checkout, so that `npm install` stays small, and is kept for later runs. */
export const CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'kairos', 'tests')

/**
 * Runs npm in a new folder, unless an earlier run has. The folder appears only when it is whole, so several test files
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
    await promisify(execFile)('npm', [...args, ...options], { cwd: work })
    await rename(work, folder).catch((error) => existsSync(folder) || Promise.reject(error))
  } finally {
    await rm(work, { recursive: true, force: true })
  }
  return folder
}
