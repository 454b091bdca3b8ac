import { hash } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { installOnce } from '../helpers/npm-cache.ts'

/**
 * Installs other people's clients outside the checkout.
 *
 * @param packages - names with exact versions, such as `etcd3@1.1.2`
 * @returns the folder, and a function that imports a module from it
 */
export async function installPackages(...packages: string[]) {
  const folder = await installOnce(hash('sha256', packages.join()).slice(0, 16), ['install', ...packages], (work) =>
    writeFile(join(work, 'load.mjs'), 'export const load = (name) => import(name)\n'),
  )
  const { load } = await import(pathToFileURL(join(folder, 'load.mjs')).href)
  return { folder, load }
}
