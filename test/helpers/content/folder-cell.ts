import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { RealCell } from '../cell/cell.ts'

/** Makes an empty folder on the first node, and has the others join it. @returns the directory of each node */
export async function joinFolder(cell: RealCell, name: string, [owner, ...others]: string[]): Promise<string[]> {
  const directoryOf = (node: string) => cell.stage.path(`${node}-files`, name)
  mkdirSync(directoryOf(owner!), { recursive: true })
  await cell.stage.did(owner!, ['folder', 'add', directoryOf(owner!)])
  for (const node of others) {
    await cell.stage.did(owner!, ['folder', 'share', name, node, '--as', 'writer'])
    await cell.stage.did(node, ['folder', 'join', name, directoryOf(node)])
  }
  return [owner!, ...others].map(directoryOf)
}

/** Describes every entry below a directory by its path, hash and executable bit. */
export function fingerprint(directory: string, prefix = ''): string[] {
  return readdirSync(directory)
    .filter((name) => name !== '.kairos-folder')
    .sort()
    .flatMap((name) => {
      const path = join(directory, name)
      const stats = statSync(path)
      if (stats.isDirectory()) return [`${prefix}${name}/`, ...fingerprint(path, `${prefix}${name}/`)]
      return `${prefix}${name} ${createHash('sha256').update(readFileSync(path)).digest('hex')} ${stats.mode & 0o100}`
    })
}
