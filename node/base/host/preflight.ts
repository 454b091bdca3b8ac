import { readdir } from 'node:fs/promises'
import type { Paths } from '../config/paths.ts'
import { ensureDataDirectory, ensureDirectory } from '../storage/files.ts'
import { readKeyFile } from '../storage/key-file.ts'
import { isMissing } from '../storage/storage-error.ts'
import { isInside } from '../storage/store-marks.ts'
import { findExisting } from '../system/mounts.ts'

/** A missing or empty directory may be the place of a drive, so nothing is created there. @throws {CodedError} E_KEY_MISSING */
export async function requireNode({ root, key }: Paths): Promise<void> {
  if (await readdir(root).then(({ length }) => length === 0, isMissing)) await readKeyFile(key)
}

/** Creates the node's directories before anything runs. If one is not writable, the error names its configuration key. */
export async function prepareDirectories(paths: Paths): Promise<void> {
  await ensureDataDirectory(paths.blocks, 'content.path')
  await ensureDataDirectory(paths.memory, 'memory.storage.path')
  // The main database holds keys. Inside the node's directory, the mode of that protects them.
  if (!isInside(findExisting(paths.root), findExisting(paths.data))) await ensureDirectory(paths.data, 'storage.path')
}
