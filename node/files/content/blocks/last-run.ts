import { randomBytes } from 'node:crypto'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { BlockIndex } from './block-index.ts'
import type { OldFiles } from './old-files.ts'

const KEY = 'run'

/** A place in the database of the pins. */
export type Witness = Pick<Sublevel, 'get' | 'put'>

/**
 * Each start and each stop writes a random name into the index and into the database of the pins. The two names differ
 * if either database was replaced by an older or a newer copy. A stop also records the state of the block files' directories.
 *
 * @returns `unknown` after a crash or an earlier release
 */
export async function compareWithLastRun(
  index: BlockIndex,
  files: OldFiles,
  witness: Witness | undefined,
): Promise<'same' | 'changed' | 'unknown'> {
  const { name = '', directories } = await index.lastRun()
  if (witness !== undefined && name !== Buffer.from((await witness.get(KEY)) ?? '').toString()) return 'changed'
  if (directories === undefined) return 'unknown'
  return directories === files.stampDirectories() ? 'same' : 'changed'
}

/** @param write - stores the name in the index */
export async function nameRun(write: (name: string) => Promise<void>, witness: Witness | undefined): Promise<void> {
  const name = randomBytes(8).toString('hex')
  // Names that differ after a failure only cost the next start a check.
  await Promise.all([write(name), witness?.put(KEY, Buffer.from(name)).catch(() => undefined)])
}
