/** Lists, reads, deletes and settles the files of a folder on this device. Only what the sync loop knows is reached. */
import { lstat, open, readdir, realpath, rmdir } from 'node:fs/promises'
import { constants, type Stats } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { bytes } from '../../../../base/http/answer.ts'
import { preview } from '../../../../base/http/preview.ts'
import type { Reply } from '../../../../base/http/reply.ts'
import { TAR_TYPE } from '../../../../base/http/route.ts'
import type { Call } from '../../../../base/http/serve.ts'
import { findWriters } from '../../../../base/system/open-files.ts'
import { writeTar } from '../../../../files/content/index.ts'
import { moveUnlessTaken, realDisk, reasonOf } from '../sync/disk.ts'
import { conflictOf } from '../sync/names.ts'
import type { RunningSync } from '../sync/loop.ts'
import type { KnownFiles } from '../sync/ports.ts'
import { childOf, isLink, nameOf, parentOf } from '../sync/tree.ts'
import type { FolderEntry, FolderListing, Settlement } from './routes.ts'

const MAX_LISTED = 10_000
const MAX_NAME_ATTEMPTS = 100

interface Browsed {
  record: { name: string; directory: string }
  sync: Pick<RunningSync, 'known' | 'trash'>
}

function unknown({ record }: Browsed, path: string): CodedError {
  return new CodedError('E_FOLDER_UNKNOWN', `the folder ${record.name} has no "${path}" on this device`, {
    hint: `if it was deleted, ${kairos(`folder restore ${record.name}`, '"')} can bring it back`,
  })
}

function kindAt(folder: Browsed, path: string): 'file' | 'directory' {
  const kind = path === '' ? 'directory' : folder.sync.known().get(path)?.kind
  if (kind === 'file' || kind === 'directory') return kind
  throw unknown(folder, path)
}

/** A link may have replaced the file or a directory above it since the last scan. */
async function onDisk(folder: Browsed, path: string, mayBeLink = false) {
  try {
    const whole = join(await realpath(folder.record.directory), path)
    const stats = await lstat(whole)
    const isRightKind = stats.isFile() || (mayBeLink && stats.isSymbolicLink())
    if (isRightKind && (await realpath(dirname(whole))) === dirname(whole)) return { whole, stats }
  } catch {
    // The file is gone or cannot be reached, which is reported below.
  }
  throw unknown(folder, path)
}

const stampOf = ({ ino, size, mtimeMs }: Pick<Stats, 'ino' | 'size' | 'mtimeMs'>): string => `${ino}-${size}-${mtimeMs}`

/** @param seen - the stamps of those of the files that existed when a person looked at them */
async function requireUnchanged(path: string, files: readonly string[], seen: readonly string[] | undefined) {
  if (seen === undefined) return
  const stamps = (await Promise.all(files.map((file) => realDisk.stat(file)))).flatMap((one) =>
    one ? stampOf(one) : [],
  )
  if (stamps.sort().join() === seen.toSorted().join()) return
  throw new CodedError('E_FOLDER_CHANGED', `"${path}" has changed since it was shown, so nothing was done`, {
    hint: 'check the file again, and repeat the action if you still want it',
  })
}

function sizeOf(known: KnownFiles, path: string): number {
  const entry = known.get(path)
  if (entry?.kind === 'file') return entry.size
  let size = 0
  for (const name of known.children(path).keys()) size += sizeOf(known, childOf(path, name))
  return size
}

function syncedIn(known: KnownFiles, path: string): [name: string, type: 'file' | 'directory'][] {
  return [...known.children(path)].flatMap(([name, entry]) =>
    (entry.kind === 'file' && !isLink(entry)) || entry.kind === 'directory' ? [[name, entry.kind]] : [],
  )
}

export async function listFiles(folder: Browsed, path: string): Promise<FolderListing> {
  const { directory } = folder.record
  const known = folder.sync.known()
  const describe = async (at: string, type: FolderEntry['type']): Promise<FolderEntry> => {
    const size = sizeOf(known, at)
    const stats = await lstat(join(directory, at)).catch(() => undefined)
    return { name: nameOf(at), type, size, modified: stats?.mtime.toJSON() ?? null }
  }
  const self = await describe(path, kindAt(folder, path))
  const all = syncedIn(known, path).sort(([a], [b]) => (a < b ? -1 : 1))
  const entries: FolderEntry[] = []
  for (const [name, type] of all.slice(0, MAX_LISTED)) entries.push(await describe(childOf(path, name), type))
  const facts = await realDisk.stat(join(directory, path)).catch(() => undefined)
  const stamp = facts && { stamp: stampOf(facts) }
  return { ...self, ...stamp, location: join(directory, path), entries, total: all.length }
}

async function* read(whole: string, start: number, length: number): AsyncIterable<Uint8Array> {
  if (length === 0) return
  const file = await open(whole, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  yield* file.createReadStream({ start, end: start + length - 1 })
}

async function* archived(folder: Browsed, path: string, as: string): Parameters<typeof writeTar>[0] {
  yield { path: as, type: 'directory', size: 0 }
  for (const [name, type] of syncedIn(folder.sync.known(), path)) {
    const [inner, named] = [childOf(path, name), `${as}/${name}`]
    if (type === 'directory') {
      yield* archived(folder, inner, named)
      continue
    }
    const { whole, stats } = await onDisk(folder, inner)
    const attributes = { mode: stats.mode & 0o777, mtime: String(Math.floor(stats.mtimeMs / 1000)) }
    yield { path: named, type, size: stats.size, content: read(whole, 0, stats.size), ...attributes }
  }
}

/** Answers with a file as a browser needs it, or with a directory as a tar archive. */
export async function sendFiles(folder: Browsed, call: Call<{ path: string }>): Promise<Reply> {
  const { path } = call.params
  if (kindAt(folder, path) === 'directory')
    return bytes(
      call,
      writeTar(archived(folder, path, nameOf(path) || folder.record.name), { isPrivate: true }),
      TAR_TYPE,
    )
  const { whole, stats } = await onDisk(folder, path)
  return preview(call, {
    size: stats.size,
    version: stampOf(stats),
    read: (offset, length) => read(whole, offset, length),
  })
}

async function requireClosed(files: string[]): Promise<void> {
  for (const [place, program] of await findWriters(files))
    throw new Error(`${program} has ${basename(place)} open for writing, and must close it first`)
}

export async function removeFile(folder: Browsed, path: string, seen?: readonly string[]): Promise<void> {
  const isDirectory = kindAt(folder, path) === 'directory'
  const whole = isDirectory ? await directoryOnDisk(folder, path) : (await onDisk(folder, path)).whole
  await requireUnchanged(path, [whole], seen)
  try {
    if (isDirectory) return await removeDirectory(folder, path)
    await requireClosed([whole])
    await folder.sync.trash.put(whole, path)
  } catch (error) {
    throw new CodedError('E_FOLDER_PATH', `"${path}" cannot be deleted: ${reasonOf(error)}`)
  }
}

async function directoryOnDisk(folder: Browsed, path: string): Promise<string> {
  const whole = join(await realpath(folder.record.directory), path)
  if ((await realpath(whole).catch(() => undefined)) === whole) return whole
  throw unknown(folder, path)
}

/** The trash takes single files. A file that the folder does not sync is in no version, so it stops the deletion before it begins. */
async function removeDirectory(folder: Browsed, top: string): Promise<void> {
  const known = folder.sync.known()
  const files: { whole: string; path: string; isLitter: boolean }[] = []
  const directories: string[] = []
  async function collect(directory: string): Promise<void> {
    const place = await directoryOnDisk(folder, directory)
    for (const found of await readdir(place, { withFileTypes: true })) {
      const path = childOf(directory, found.name)
      const entry = known.get(path)
      const isLitter = entry?.kind === 'ignored' && entry.isLitter === true
      if (found.isDirectory() && entry?.kind === 'directory') await collect(path)
      else if (!found.isDirectory() && (isLitter || entry?.kind === 'file'))
        files.push({ whole: join(place, found.name), path, isLitter })
      else throw new Error(`it holds "${path}", which is not synced; move or delete that on the device first`)
    }
    directories.push(place)
  }
  await collect(top)
  await requireClosed(files.map(({ whole }) => whole))
  for (const { whole, path, isLitter } of files) await folder.sync.trash.put(whole, path, { isLitter })
  for (const directory of directories) await rmdir(directory)
}

/** @returns the path of the file that has the copy's content afterwards, or null if the copy was deleted */
export async function settle(
  folder: Browsed,
  path: string,
  keep: Settlement,
  seen?: readonly string[],
): Promise<string | null> {
  const conflict = conflictOf(path)
  if (conflict === undefined)
    throw new CodedError('E_INVALID_INPUT', `"${path}" is not a conflict copy`, {
      hint: `${kairos(`folder status ${folder.record.name}`, '"')} lists the conflict copies`,
    })
  kindAt(folder, path)
  const { whole } = await onDisk(folder, path, true)
  const beside = (name: string): string => join(dirname(whole), name)
  const { stem, extension, device, isShortened } = conflict
  await requireUnchanged(childOf(parentOf(path), stem + extension), [whole, beside(stem + extension)], seen)
  const moved = async (): Promise<string | null> => {
    await requireClosed(keep === 'both' ? [] : keep === 'copy' ? [whole, beside(stem + extension)] : [whole])
    if (keep === 'original') return folder.sync.trash.put(whole, path).then(() => null)
    if (keep === 'copy') {
      if (isShortened) throw new Error('its name may have been shortened, so the original is not known')
      const original = await realDisk.stat(beside(stem + extension))
      if (original?.kind === 'directory') throw new Error('a directory has the original name')
      if (original !== undefined)
        await folder.sync.trash.put(beside(stem + extension), childOf(parentOf(path), stem + extension))
      if (await moveUnlessTaken(realDisk, whole, beside(stem + extension))) return stem + extension
      throw new Error('the original was saved again meanwhile')
    }
    for (let attempt = 1; attempt <= MAX_NAME_ATTEMPTS; attempt++) {
      const name = `${stem} (${device}${attempt === 1 ? '' : ` ${attempt}`})${extension}`
      if (await moveUnlessTaken(realDisk, whole, beside(name))) return name
    }
    throw new Error('all other names are taken')
  }
  const name = await moved().catch((error: unknown) => {
    throw new CodedError('E_FOLDER_PATH', `the conflict of "${path}" cannot be settled: ${reasonOf(error)}`, {
      hint: `rename or delete the copy in ${dirname(whole)}`,
    })
  })
  return name === null ? null : childOf(parentOf(path), name)
}
