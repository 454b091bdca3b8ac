import { chmodSync } from 'node:fs'
import { TimeSetter } from '../../base/system/times.ts'
import { encodeName } from './file-names.ts'
import type { LocalTree } from './local-tree.ts'
import type { FileAttributes } from './types.ts'

/** Content may come from anybody, so the setuid and setgid bits are not restored. */
export const RESTORED_BITS = 0o1777

export type Restored = [below: string, entry: FileAttributes & { link?: string }]

/**
 * Gives entries their stored times and modes. A directory must come before what lies in it: the modes are set in reverse,
 * because a closed directory would hide its entries.
 */
export async function restoreAttributes(tree: LocalTree, entries: readonly Restored[]): Promise<void> {
  const times = new TimeSetter()
  for (const [below, { mtime }] of entries) {
    if (mtime === undefined) continue
    const path = tree.at(below)
    await times.set(typeof path === 'string' ? encodeName(path) : path, mtime)
  }
  await times.finish()
  // A link has no mode of its own: chmod would change what it leads to.
  for (const [below, { mode, link }] of entries.toReversed())
    if (mode !== undefined && link === undefined) chmodSync(tree.at(below), mode & RESTORED_BITS)
}
