import { randomBytes } from 'node:crypto'
import { chmod, mkdir, readdir, rmdir, stat, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { syncDirectory, writeFileDurable } from '../../../../base/storage/files.ts'
import { Stoppage } from './causes.ts'
import { readText, realDisk, type Disk, type Facts } from './disk.ts'
import { OWN_DIRECTORY, TRASH_DIRECTORY } from './names.ts'

export const markerFile = (directory: string): string => join(directory, OWN_DIRECTORY, 'id')
const GIT_RULES = '.gitignore'

/**
 * In a repository, `git add` would otherwise publish the trash, and `git clean` and `git stash -u` would remove it with
 * the marker. A disk that cannot take the file still syncs.
 */
export async function hideFromGit(directory: string): Promise<void> {
  const file = join(directory, OWN_DIRECTORY, GIT_RULES)
  if ((await realDisk.stat(file).catch(() => undefined)) === undefined)
    await writeFileDurable(file, '*\n').catch(() => undefined)
}

/**
 * A version does not say who could read the top directory on other devices, so a device that joins closes its own. The
 * set-group-id bit shows that the directory is meant for its group. A disk without modes still syncs.
 */
export async function closeFolder(directory: string): Promise<void> {
  const { mode } = await stat(directory)
  await chmod(directory, mode & ((mode & 0o2000) === 0 ? 0o7700 : 0o7770)).catch(() => undefined)
}

/** Creates the directory if it is missing, and gives it a new marker. @returns the marker's id */
export async function markFolder(directory: string): Promise<string> {
  const marker = randomBytes(16).toString('hex')
  await mkdir(directory, { recursive: true, mode: 0o700 })
  await mkdir(join(directory, OWN_DIRECTORY), { recursive: true, mode: 0o700 })
  await writeFileDurable(markerFile(directory), marker)
  await hideFromGit(directory)
  await syncDirectory(directory)
  return marker
}

/** Removes the marker if it is still this one. The trash stays, unless it is empty. */
export async function unmarkFolder(directory: string, marker: string): Promise<void> {
  if ((await readText(realDisk, markerFile(directory)).catch(() => undefined)) !== marker) return
  await unlink(markerFile(directory))
  const own = join(directory, OWN_DIRECTORY)
  await rmdir(join(own, TRASH_DIRECTORY)).catch(() => undefined)
  // The rules stay for as long as they hide a trash.
  if ((await readdir(own)).some((name) => name !== GIT_RULES)) return
  await unlink(join(own, GIT_RULES)).catch(() => undefined)
  await rmdir(own).catch(() => undefined)
}

/** An unmounted disk looks like an empty folder. Only the marker tells the two apart. */
export async function checkMarker(disk: Disk, directory: string, marker: string): Promise<Facts> {
  const facts = await disk.stat(markerFile(directory))
  if (facts !== undefined && (await readText(disk, markerFile(directory))) === marker) return facts
  throw new Stoppage(
    'marker-missing',
    `the marker ${OWN_DIRECTORY}/id is missing or belongs to another folder; mount the disk, or run ${kairos('folder rm', '"')} and then ${kairos('folder join', '"')}`,
  )
}
