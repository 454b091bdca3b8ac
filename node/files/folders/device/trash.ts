/** What a person can do with the trash of a folder. */
import { dirname, join } from 'node:path'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { demand } from '../../../base/http/rights.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import { ensureDirectory, moveUnlessTaken, realDisk as disk, reasonOf } from '../sync/disk.ts'
import { checkMarker } from '../sync/marker.ts'
import { restoredName } from '../sync/names.ts'
import type { Skipped } from '../sync/ports.ts'
import type { Trashed } from '../sync/trash.ts'
import { childOf, nameOf, parentOf, upFrom } from '../sync/tree.ts'
import type { Folders } from './folders.ts'
import type { Joined } from './joined.ts'
import { pathInFolder } from './paths.ts'
import * as routes from './routes.ts'

const SEARCH_MS = 10_000

/** Returns the files that have the given id, or lay at or below the given path. The newest comes first. */
async function select(
  { record, sync: { trash } }: Joined,
  given: string | undefined,
  signal: AbortSignal,
): Promise<Array<{ file: Trashed; path: string }>> {
  await checkMarker(disk, record.directory, record.marker)
    .then(() => trash.load())
    .catch((error: unknown) => {
      throw new CodedError('E_FOLDER_PATH', `the trash of ${record.name} cannot be read: ${reasonOf(error)}`)
    })
  // While the home cell is away, a new file counts as not stored.
  await trash.search(AbortSignal.any([signal, AbortSignal.timeout(SEARCH_MS)])).catch(() => signal.throwIfAborted())
  const names = (await pathInFolder(record.directory, given ?? '')).split('/')
  const prefix = names.flatMap((name) => (name === '' || name === '.' ? [] : `${name}/`)).join('')
  const found = []
  for (const file of trash.files.reverse()) {
    const path = await trash.pathOf(file)
    if (file.id === given || `${path}/`.startsWith(prefix)) found.push({ file, path })
  }
  if (found.length > 0 || given === undefined) return found
  throw new CodedError('E_FOLDER_UNKNOWN', `the trash of ${record.name} has no "${given}"`, {
    hint: `"kairos folder trash ls ${record.name}" lists its files, and "kairos folder restore" reads earlier versions`,
  })
}

/** @returns the path that the file has now, which is another one if its own is taken */
async function putBack(directory: string, place: string, path: string): Promise<string> {
  let parent = ''
  for (const above of [...upFrom(parentOf(path))].reverse()) {
    // The directory's former mode is not known.
    await ensureDirectory(disk, join(directory, above), 0o700)
    if ((await disk.stat(join(directory, above)))?.kind !== 'directory') break
    parent = above
  }
  for (let attempt = 0; ; attempt++) {
    const target = childOf(parent, restoredName(nameOf(path), attempt))
    if (!(await moveUnlessTaken(disk, place, join(directory, target)))) continue
    await disk.flushDirectory(dirname(join(directory, target)))
    return target
  }
}

/** Of the stored files that had one path, only the newest comes back. */
async function restore(
  folder: Joined,
  given: string | undefined,
  signal: AbortSignal,
): Promise<{ restored: string[]; skipped: Skipped[] }> {
  const [restored, skipped, seen] = [[] as string[], [] as Skipped[], new Set<string>()]
  for (const { file, path } of await select(folder, given, signal)) {
    if (file.storedAs !== undefined && (given === undefined || seen.has(path))) continue
    seen.add(path)
    await folder.sync.trash
      .remove(file, async (place) => void restored.push(await putBack(folder.record.directory, place, path)))
      .catch((error: unknown) => skipped.push({ path, reason: reasonOf(error) }))
  }
  return { restored, skipped }
}

export function trashHandlers(folders: Folders): Handler[] {
  return [
    serve(routes.listFolderTrash, async ({ params, caller, signal }) => {
      const folder = folders.require(params.name)
      demand(caller, 'folder.read', folder.record.name)
      const files = (await select(folder, undefined, signal)).map(({ file: { id, size, atMs, storedAs }, path }) => ({
        id,
        path,
        size,
        at: new Date(atMs).toISOString(),
        stored: storedAs !== undefined,
      }))
      return { files }
    }),
    serve(routes.restoreFolderTrash, ({ params, signal }) =>
      restore(folders.require(params.name), params.file, signal),
    ),
    serve(routes.emptyFolderTrash, async ({ params, signal }) => {
      const folder = folders.require(params.name)
      const { trash } = folder.sync
      const deleted = { files: 0, bytes: 0 }
      const selected = await select(folder, params.file, signal)
      const files = selected.map(({ file }) => file)
      if (params.stored === true) await trash.recheck(files, signal)
      for (const { file, path } of selected) {
        const removal =
          params.stored === true ? trash.removeIfStored(file, signal) : trash.remove(file).then(() => true)
        const isGone = await removal.catch((error: unknown) => {
          throw new CodedError('E_FOLDER_PATH', `"${path}" cannot be deleted from the trash: ${reasonOf(error)}`, {
            hint: 'check the disk, and run the command again',
          })
        })
        if (!isGone) continue
        deleted.files++
        deleted.bytes += file.size
      }
      return deleted
    }),
  ]
}
