import { dirname } from 'node:path'
import { resolvePaths, type Paths } from '../config/paths.ts'
import { ensureDirectory } from '../storage/files.ts'
import { acquireLock } from '../storage/lock.ts'
import { becomeOwner } from '../system/owner.ts'
import type { Io } from './io.ts'

/** The directory of a node that does not run, while its files are changed. */
export interface Workplace {
  paths: Paths
  env: NodeJS.ProcessEnv
}

/**
 * Holds the lock of the node's directory, made where it is missing, while `work` changes what is in it.
 *
 * @throws {CodedError} E_LOCKED when the node runs
 */
export async function atWorkplace<T>(io: Io, work: (place: Workplace) => Promise<T>): Promise<T> {
  const { flags, env } = io
  const paths = resolvePaths({ path: flags.path, env })
  becomeOwner(paths, io)
  await ensureDirectory(paths.root)
  await ensureDirectory(dirname(paths.config))
  const lock = await acquireLock(paths.lock)
  try {
    return await work({ paths, env })
  } finally {
    await lock.release()
  }
}
