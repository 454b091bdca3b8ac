/** Writes an upload into a folder's directory, as any program on the device could. The sync loop then finds it there. */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { hashOf } from '../sync/content.ts'
import { ensureDirectory, moveUnlessTaken, realDisk as disk, reasonOf, type Content } from '../sync/disk.ts'
import { checkMarker } from '../sync/marker.ts'
import { faultOfListing, faultOfName, isTooDeep, NEW, numberedName, OWN_DIRECTORY, TOO_DEEP } from '../sync/names.ts'

const MAX_NAME_ATTEMPTS = 1000

interface Target {
  name: string
  directory: string
  marker: string
}

/** @param path - with a final slash, only directories are made @returns the path that has the content */
export async function addFile(folder: Target, path: string, content: () => Content): Promise<string> {
  try {
    const above = path.split('/')
    const name = above.pop()!
    for (const part of name === '' ? above : [...above, name]) {
      if (faultOfListing([part]) !== undefined) throw new Error('it is not a path within the folder')
      const fault = isTooDeep(path) ? TOO_DEEP : faultOfName(part)
      if (fault !== undefined) throw new Error(fault)
    }
    await checkMarker(disk, folder.directory, folder.marker)
    const root = await disk.realpath(folder.directory)
    if (name === '') return await makeDirectories(root, above).then(() => path)
    // Sync never sees half a file, and deletes what a crash has left under this name.
    const temporary = join(root, OWN_DIRECTORY, NEW + randomBytes(8).toString('hex'))
    try {
      await disk.create(temporary, content(), { mode: 0o666 })
      return [...above, await place(temporary, await makeDirectories(root, above), name)].join('/')
    } finally {
      await disk.unlink(temporary).catch(() => undefined)
    }
  } catch (cause) {
    const message = `"${path}" cannot be written into the folder ${folder.name}: ${reasonOf(cause)}`
    throw new CodedError('E_FOLDER_PATH', message, { cause })
  }
}

/** Follows no link, so that nothing is written outside the folder. */
async function makeDirectories(root: string, names: readonly string[]): Promise<string> {
  let directory = root
  for (const name of names) {
    const inner = join(directory, name)
    if ((await disk.stat(inner)) === undefined) {
      await ensureDirectory(disk, inner)
      await disk.flushDirectory(directory)
    }
    if ((await disk.stat(inner))?.kind !== 'directory') throw new Error(`"${name}" is not a directory`)
    directory = inner
  }
  return directory
}

/** An upload that is repeated adds no second file. @returns the name that has the content */
async function place(temporary: string, directory: string, wanted: string): Promise<string> {
  for (let attempt = 0; attempt < MAX_NAME_ATTEMPTS; attempt++) {
    const name = numberedName(wanted, attempt)
    const to = join(directory, name)
    if (await moveUnlessTaken(disk, temporary, to)) return disk.flushDirectory(directory).then(() => name)
    const [own, other] = await Promise.all([disk.stat(temporary), disk.stat(to)])
    if (other?.kind !== 'file' || other.size !== own?.size) continue
    if ((await hashOf(disk.read(to))) === (await hashOf(disk.read(temporary)))) return name
  }
  throw new Error('all other names are taken')
}
