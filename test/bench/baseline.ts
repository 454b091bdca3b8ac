import { execFileSync } from 'node:child_process'
import { mkdir, readdir, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'

/**
 * Unpacks an earlier commit, which then uses the libraries of this checkout.
 *
 * @returns the folder, or undefined if the history does not reach back to the commit
 */
export async function baselineIn(sources: string, commit: string): Promise<string | undefined> {
  await mkdir(join(sources, 'node_modules'), { recursive: true })
  try {
    const input = execFileSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 2 ** 29, stdio: 'pipe' })
    execFileSync('tar', ['-x', '-C', sources], { input })
  } catch {
    return undefined
  }
  // The cache holds the bundle, so each commit needs its own.
  for (const name of await readdir(join(ROOT, 'node_modules')))
    if (name !== '.cache') await symlink(join(ROOT, 'node_modules', name), join(sources, 'node_modules', name))
  return sources
}
