import type { Paths } from '../config/paths.ts'
import { ensureDirectory } from '../storage/files.ts'

/** Creates the node's directories before anything runs. If one is not writable, the error names its configuration key. */
export async function prepareDirectories(paths: Paths): Promise<void> {
  await ensureDirectory(paths.root)
  await ensureDirectory(paths.blocks, 'content.path')
  await ensureDirectory(paths.memory, 'memory.storage.path')
}
