// The stores that a node has given up to join its cell again. A mark in them says that nobody has compared them with the
// cell's state yet. It is written before they are moved, so no crash can lose track of them.
import { readdir, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { readOptional, writeFileDurable } from '../../../base/storage/files.ts'

const MARK = 'yielded'

export interface YieldedStores {
  directory: string
  /** The id of their generation. */
  generation: string
  /** Whether the node may still get them back. */
  isOnTrial: boolean
}

export function markYielded(directory: string, generation: string): Promise<void> {
  return writeFileDurable(join(directory, MARK), generation)
}

export function unmarkYielded(directory: string): Promise<void> {
  return rm(join(directory, MARK), { force: true })
}

/** @param cell - `<store>/cell` */
export async function listYielded(cell: string): Promise<YieldedStores[]> {
  const found: YieldedStores[] = []
  for (const name of await readdir(dirname(cell))) {
    const [, stem, ending] = /^(.+)\.(trial|old-\d+)$/.exec(name) ?? []
    const directory = join(dirname(cell), name)
    const mark = stem === basename(cell) ? await readOptional(join(directory, MARK)) : undefined
    if (mark !== undefined) found.push({ directory, generation: mark.toString(), isOnTrial: ending === 'trial' })
  }
  return found
}
