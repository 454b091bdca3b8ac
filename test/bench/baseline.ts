import { execFileSync, spawnSync } from 'node:child_process'
import { mkdir } from 'node:fs/promises'
import { ROOT } from '../helpers/kairos.ts'

/**
 * Unpacks an earlier commit, and installs the libraries of its lock file.
 *
 * @returns the folder, or undefined if the history does not reach back to the commit
 */
export async function baselineIn(sources: string, commit: string): Promise<string | undefined> {
  const { status, stdout } = spawnSync('git', ['archive', commit], { cwd: ROOT, maxBuffer: 2 ** 29 })
  if (status !== 0) return undefined
  await mkdir(sources, { recursive: true })
  execFileSync('tar', ['-x', '-C', sources], { input: stdout })
  const flags = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']
  execFileSync('npm', ['ci', '--prefix', sources, ...flags], { cwd: sources, stdio: 'pipe' })
  return sources
}
