import { existsSync } from 'node:fs'
import { join } from 'node:path'

/** Returns a path in the part of a node's directory that belongs to updates. */
export function updatePath(root: string, ...names: string[]): string {
  return join(root, 'update', ...names)
}

export function hasUpdates(root: string): boolean {
  return existsSync(updatePath(root))
}
