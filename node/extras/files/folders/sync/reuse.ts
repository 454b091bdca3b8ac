/** Finds content that need not be transferred, because the other side has it under another name. */
import type { AnyEntry, Tree } from './tree.ts'

/** A search visits every file of the folder, which costs more than the transfer of less than this. */
const WORTH_BYTES = 65_536

/** Maps the hashes of the wanted files to a file of the tree that has the same content. */
export function twinsIn<Entry extends NonNullable<AnyEntry>>(
  tree: Tree<Entry>,
  wanted: readonly { hash: string; size: number }[],
): Map<string, { path: string; file: Extract<Entry, { kind: 'file' }> }> {
  const twins: ReturnType<typeof twinsIn<Entry>> = new Map()
  if (wanted.reduce((sum, { size }) => sum + size, 0) < WORTH_BYTES) return twins
  const hashes = new Set(wanted.map(({ hash }) => hash))
  for (const [path, file] of tree.entries())
    if (file.kind === 'file' && hashes.has(file.hash)) twins.set(file.hash, { path, file: file as never })
  return twins
}
