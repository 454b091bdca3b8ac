/** What a person can do with the trash of a folder. */
import { dirname, join } from 'node:path'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { demand } from '../../../../base/http/rights.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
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

const FAULTS = {
  missing: 'no stored version has it',
  damaged: 'its stored copy is damaged',
  open: 'a program still has it open for writing',
}

const briefly = (signal: AbortSignal): AbortSignal => anySignal([signal, AbortSignal.timeout(SEARCH_MS)])

function whyUnstored({ fault, supersededAs }: Trashed): string {
  if (supersededAs !== undefined) return 'it was changed or deleted on another device before any version had it'
  return fault === undefined ? 'the home cell has not confirmed a copy of it yet; try again later' : FAULTS[fault]
}

/** Returns the files that have the given id, or lay at or below the given path. The newest comes first. */
async function select(
  { record, sync: { trash } }: Joined,
  given: string | undefined,
  signal: AbortSignal,
  searching: 'not' | 'briefly' | 'patiently' = 'briefly',
): Promise<Array<{ file: Trashed; path: string }>> {
  await checkMarker(disk, record.directory, record.marker)
    .then(() => trash.load())
    .catch((error: unknown) => {
      throw new CodedError('E_FOLDER_PATH', `the trash of ${record.name} cannot be read: ${reasonOf(error)}`)
    })
  if (searching !== 'not') {
    await trash.noteChanges(signal)
    trash.retry()
    // While the home cell is away, a new file counts as not stored.
    await trash.search(searching === 'briefly' ? briefly(signal) : signal).catch(() => signal.throwIfAborted())
  }
  const names = (await pathInFolder(record.directory, given ?? '')).split('/')
  const prefix = names.flatMap((name) => (name === '' || name === '.' ? [] : `${name}/`)).join('')
  const found = []
  for (const file of trash.files.reverse()) {
    const path = await trash.pathOf(file)
    if (file.id === given || `${path}/`.startsWith(prefix)) found.push({ file, path })
  }
  if (found.length > 0 || given === undefined) return found
  throw new CodedError('E_FOLDER_UNKNOWN', `the trash of ${record.name} has no "${given}"`, {
    hint: `${kairos(`folder trash ls ${record.name}`, '"')} lists its files, and ${kairos('folder restore', '"')} reads earlier versions`,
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
  // A write through a memory map may have changed no time.
  if (given === undefined) await folder.sync.trash.noteChanges(signal, 'all')
  for (const { file, path } of await select(folder, given, signal)) {
    if (file.isLitter && given === undefined) continue
    if ((file.storedAs ?? file.supersededAs) !== undefined && (given === undefined || seen.has(path))) continue
    seen.add(path)
    await folder.sync.trash
      .remove(file, async (place) => void restored.push(await putBack(folder.record.directory, place, path)))
      .catch((error: unknown) => skipped.push({ path, reason: reasonOf(error) }))
  }
  return { restored, skipped }
}

async function empty(
  folder: Joined,
  { file: given, stored }: { file?: string | undefined; stored?: boolean | undefined },
  signal: AbortSignal,
): Promise<{ files: number; bytes: number; kept: Skipped[] }> {
  const { trash } = folder.sync
  // An explicit removal does not wait for the home cell.
  const selected = await select(folder, given, signal, stored === true ? 'patiently' : 'not')
  const paths = new Map(selected.map(({ file, path }) => [file, path]))
  const fail = (file: Trashed, error: unknown): never => {
    throw new CodedError('E_FOLDER_PATH', `"${paths.get(file)}" cannot be deleted from the trash: ${reasonOf(error)}`, {
      hint: 'check the disk, and run the command again',
    })
  }
  const gone = new Set(stored === true ? await trash.removeStored([...paths.keys()], signal, fail) : paths.keys())
  if (stored !== true) for (const file of gone) await trash.remove(file).catch((error: unknown) => fail(file, error))
  // A file that has changed, or whose copy was being repaired, is looked for again. If it stays, the answer can say why.
  const doubtful = [...paths.keys()].filter((file) => !gone.has(file) && file.fault === undefined)
  if (doubtful.length > 0) {
    await trash.search(briefly(signal)).catch(() => signal.throwIfAborted())
    for (const file of await trash.removeStored(doubtful, signal, fail)) gone.add(file)
  }
  const kept = selected.flatMap(({ file, path }) => (gone.has(file) ? [] : { path, reason: whyUnstored(file) }))
  // The loop stores again what has turned out to be damaged.
  if (selected.some(({ file }) => file.fault === 'damaged')) void folder.sync.syncNow()
  return { files: gone.size, bytes: [...gone].reduce((sum, { size }) => sum + size, 0), kept }
}

export function trashHandlers(folders: Folders): Handler[] {
  return [
    serve(routes.listFolderTrash, async ({ params, caller, signal }) => {
      const folder = folders.require(params.name)
      demand(caller, 'folder.read', folder.record.name)
      const files = (await select(folder, undefined, signal)).map(({ file, path }) => ({
        id: file.id,
        path,
        size: file.size,
        at: new Date(file.atMs).toISOString(),
        stored: file.storedAs !== undefined,
        ...(file.supersededAs !== undefined && { superseded: true }),
        ...(file.isLitter ? { litter: true } : file.storedAs === undefined && { reason: whyUnstored(file) }),
      }))
      return { files }
    }),
    serve(routes.restoreFolderTrash, ({ params, signal }) =>
      restore(folders.require(params.name), params.file, signal),
    ),
    serve(routes.emptyFolderTrash, ({ params, signal }) => empty(folders.require(params.name), params, signal)),
  ]
}
