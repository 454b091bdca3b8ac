import { access, readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { OWNER_FILE } from '../../../base/storage/store-marks.ts'

// This file says that the store's blocks did not come from a release without records of what it built. It lies beside the
// blocks, so that a restore or a lost database does not make every block count as built here.
const MARK = 'recorded'

export function markAsRecorded(path: string): Promise<void> {
  return writeFile(join(path, MARK), '', { mode: 0o600, flush: true })
}

/** Every block of the store then counts as built here from the next start. */
export function markAsUnrecorded(path: string): Promise<void> {
  return rm(join(path, MARK), { force: true })
}

export async function isEmptyStore(path: string): Promise<boolean> {
  return (await readdir(path)).every((name) => name === 'lost+found' || name === OWNER_FILE)
}

export async function markIfEmpty(path: string): Promise<void> {
  if (await isEmptyStore(path)) await markAsRecorded(path)
}

export function isRecorded(path: string): Promise<boolean> {
  return access(join(path, MARK)).then(
    () => true,
    () => false,
  )
}
