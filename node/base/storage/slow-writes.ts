import { resolve, sep } from 'node:path'

const SLOW = new Set<{ directories: string[]; ms: number }>()

/** Slows down the databases in these directories, for `kairos chaos`. @returns a function that ends the delay */
export function delayWrites(directories: readonly string[], ms: number): () => void {
  const entry = { directories: directories.map((directory) => resolve(directory) + sep), ms }
  SLOW.add(entry)
  return () => void SLOW.delete(entry)
}

/** @returns by how many milliseconds a write to the database in this directory is to be delayed */
export function writeDelayOf(directory: string): number {
  for (const { directories, ms } of SLOW)
    if (directories.some((one) => (resolve(directory) + sep).startsWith(one))) return ms
  return 0
}
