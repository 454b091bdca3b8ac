import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'

/**
 * Installs other people's clients outside the checkout, so that `npm install` stays small. They are kept for later runs.
 *
 * @param packages - names with exact versions, such as `etcd3@1.1.2`
 * @returns the folder, and a function that imports a module from it
 */
export async function installPackages(...packages: string[]) {
  const caches = process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache')
  const folder = join(caches, 'kairos', 'interop', hash('sha256', packages.join()).slice(0, 16))
  const loader = join(folder, 'load.mjs')
  if (!existsSync(loader)) {
    await mkdir(folder, { recursive: true })
    const options = ['--prefix', folder, '--no-audit', '--no-fund', '--ignore-scripts']
    await promisify(execFile)('npm', ['install', ...options, ...packages], { cwd: folder })
    await writeFile(loader, 'export const load = (name) => import(name)\n')
  }
  const { load } = await import(pathToFileURL(loader).href)
  return { folder, load }
}
