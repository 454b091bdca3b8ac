import { access, constants, realpath, stat } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path'
import { CodedError, codeOf, plainReasonOf } from '../../../../../protocols/shared/errors.ts'
import type { Paths } from '../../../../base/config/paths.ts'

const refusal = (message: string, hint: string): CodedError => new CodedError('E_FOLDER_PATH', message, { hint })

export function isWithin(inner: string, outer: string): boolean {
  const path = relative(outer, inner)
  return path.split(sep)[0] !== '..' && !isAbsolute(path)
}

export const overlaps = (a: string, b: string): boolean => isWithin(a, b) || isWithin(b, a)

/** Resolves the symbolic links in a path whose end need not exist. */
async function realPathOf(path: string): Promise<string> {
  try {
    return await realpath(path)
  } catch (error) {
    if (codeOf(error) === 'ENOENT' && dirname(path) === path)
      throw refusal(`the drive ${path} does not exist`, 'connect the drive, or choose another directory')
    if (codeOf(error) === 'ENOENT') return join(await realPathOf(dirname(path)), basename(path))
    throw refusal(
      `${path} cannot be opened (${plainReasonOf(error)})`,
      'name a directory that the node may read and write',
    )
  }
}

/** A shell completes whole paths, so one that lies in the folder's directory stands for the path below it. */
export async function pathInFolder(directory: string | undefined, given: string): Promise<string> {
  if (directory === undefined || !isAbsolute(given)) return given
  const path = await realPathOf(resolve(given)).catch(() => given)
  return isWithin(path, directory) ? relative(directory, path).replaceAll(sep, '/') : given
}

/** Checks the directory, or the nearest one above it if it does not exist yet. */
async function requireWritable(directory: string): Promise<void> {
  try {
    await access(directory, constants.W_OK | constants.X_OK)
  } catch (error) {
    if (codeOf(error) === 'ENOENT' && dirname(directory) !== directory) return requireWritable(dirname(directory))
    throw refusal(
      `the node cannot write to ${directory} (${plainReasonOf(error)})`,
      'give the user that runs the node write access, or choose another directory',
    )
  }
}

/** Returns the real path of a directory that may hold a folder's files. */
export async function usableDirectory(paths: Paths, given: string, { mustExist = false } = {}): Promise<string> {
  if (!isAbsolute(given)) throw refusal(`${given} is not an absolute path`, 'give the whole path')
  const directory = await realPathOf(resolve(given))
  const found = await stat(directory).catch(() => undefined)
  if (found === undefined ? mustExist : !found.isDirectory())
    throw refusal(`${given} is not a directory`, 'name a directory on the machine of the node')
  for (const own of [paths.root, paths.data, paths.blocks])
    if (overlaps(directory, await realPathOf(resolve(own))))
      throw new CodedError('E_FOLDER_PATH', `${given} overlaps the node's own directory ${own}`, {
        hint: 'choose a directory beside it',
        details: { kind: 'overlap' },
      })
  await requireWritable(directory)
  return directory
}
