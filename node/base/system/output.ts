import { fstatSync } from 'node:fs'
import { lstat, readdir, readlink } from 'node:fs/promises'
import { join } from 'node:path'

/**
 * Finds the file to which stdout is redirected. Only Linux tells its path, so other systems search these directories for
 * a file with the same device and inode.
 */
export async function fileOfStdout(directories: string[]): Promise<string | undefined> {
  return readlink('/proc/self/fd/1').catch(() => findOpenFile(1, directories))
}

export async function findOpenFile(descriptor: number, directories: string[]): Promise<string | undefined> {
  const wanted = fstatSync(descriptor, { bigint: true })
  if (!wanted.isFile()) return undefined
  const pending = [...directories]
  for (const directory of pending)
    for (const name of await readdir(directory).catch(() => [])) {
      const path = join(directory, name)
      const found = await lstat(path, { bigint: true }).catch(() => undefined)
      // Windows gives the device of an open file in 32 bits, and that of a path in 64.
      if (found === undefined || BigInt.asUintN(32, found.dev) !== BigInt.asUintN(32, wanted.dev)) continue
      if (found.ino === wanted.ino) return path
      if (found.isDirectory()) pending.push(path)
    }
  return undefined
}
