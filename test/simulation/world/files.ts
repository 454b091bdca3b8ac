/** Looks at the disks from outside the nodes, and damages their files. */
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export const DAMAGES = '{cut|zeroed|flipped|deleted}'

/** @returns the files below a directory, the largest first */
export function listFiles(directory: string): { path: string; size: number }[] {
  const names = existsSync(directory) ? readdirSync(directory).sort() : []
  const files = names.flatMap((name) => {
    const [path, status] = [join(directory, name), statSync(join(directory, name))]
    return status.isDirectory() ? listFiles(path) : [{ path, size: status.size }]
  })
  return files.sort((a, b) => b.size - a.size)
}

export function damageFile(path: string, damage: string): void {
  if (damage === 'deleted') return rmSync(path)
  const bytes = readFileSync(path)
  const middle = bytes.length >> 1
  if (damage === 'zeroed') bytes.fill(0)
  if (damage === 'flipped') bytes[middle] ^= 1
  writeFileSync(path, damage === 'cut' ? bytes.subarray(0, middle) : bytes)
}
