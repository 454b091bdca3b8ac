import { accessSync, constants } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, resolve } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'

/**
 * Finds a directory for temporary files. A read-only container has no writable `/tmp`, so the node's own directory
 * serves there, or its parent while it does not exist. Shared memory is the last resort for small files.
 *
 * @param isLarge - prefers the node's disk, because `/tmp` is often small or in memory
 * @throws {CodedError} E_USAGE if no directory is writable
 */
export function temporaryParent(nodeDirectory = process.env['KAIROS_PATH'], { isLarge = false } = {}): string {
  const own = nodeDirectory ? [resolve(nodeDirectory), dirname(resolve(nodeDirectory))] : []
  const found = [...(isLarge ? own : []), tmpdir(), ...own, '.', ...(isLarge ? [] : ['/dev/shm'])].find(isWritable)
  if (found !== undefined) return resolve(found)
  throw new CodedError('E_USAGE', `a temporary file is needed, and ${tmpdir()} is not writable`, {
    hint: 'set TMPDIR to a writable directory',
  })
}

function isWritable(directory: string): boolean {
  try {
    accessSync(`${directory}/`, constants.W_OK)
    return true
  } catch {
    return false
  }
}
