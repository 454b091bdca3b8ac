import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { CACHE } from '../helpers/npm-cache.ts'
import { requireProgram } from './programs.ts'

const run = promisify(execFile)

/** Makes a virtual environment of the given Python in a folder, and installs packages into it. */
export async function makeEnvironment(python: string, folder: string, packages: string[]): Promise<void> {
  await run(python, ['-m', 'venv', '--clear', folder])
  await run(join(folder, 'bin', 'python'), ['-m', 'pip', 'install', '-q', '--prefer-binary', ...packages])
}

/**
 * Installs Python packages outside the checkout.
 *
 * @param packages - names with exact versions, such as `duckdb==2.0.1`
 * @returns a function that runs a script, and parses the JSON that it prints
 */
export async function installPython(...packages: string[]) {
  requireProgram('python3', 'install Python 3.15 with its module venv')
  const folder = join(CACHE, `python-${hash('sha256', packages.join()).slice(0, 16)}`)
  const python = join(folder, 'bin', 'python')
  if (!existsSync(join(folder, 'installed'))) {
    await makeEnvironment('python3', folder, packages)
    await writeFile(join(folder, 'installed'), '')
  }
  return async (script: string, ...args: string[]) =>
    JSON.parse((await run(python, ['-c', script, ...args], { maxBuffer: 2 ** 28 })).stdout)
}
