import { randomBytes } from 'node:crypto'
import { mkdir, realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { contentOf, hashOf, inParallel, readUnchanged, TransferBudget } from './content.ts'
import { ensureDirectory, moveUnlessTaken, realDisk as disk, reasonOf } from './disk.ts'
import { markerFile } from './marker.ts'
import { MAX_ENTRIES, OWN_DIRECTORY, restoredName, TOO_MANY_FILES } from './names.ts'
import { isOpen, isPrivate, permissionsFor } from './permissions.ts'
import type { Skipped, StoredEntry, StoredFile, VersionReader } from './ports.ts'
import { faultOfPath, listChecked } from './remote.ts'
import { holdsOf, type Holds } from './selection.ts'
import { createLink, kindOnDisk } from './symlinks.ts'
import { childOf } from './tree.ts'

export interface Extracted {
  files: number
  bytes: number
  skipped: Skipped[]
  /** The paths of the files that were written under another name. */
  renamed?: string[]
}

/**
 * Writes a version, or one path of it, to the same path below `target`. It replaces nothing. A file that is already
 * there with the same content counts as written, so an interrupted run can be repeated.
 *
 * @param options.beside - gives a file another name if its own is taken
 * @param options.holds - tells which paths to write
 * @returns undefined if the version has no such path
 */
export async function extract(
  reader: VersionReader,
  root: string | undefined,
  subpath: string,
  target: string,
  signal: AbortSignal,
  { beside = false, holds = holdsOf([]) } = {},
): Promise<Extracted | undefined> {
  const names = subpath.split('/').filter((name) => name !== '' && name !== '.')
  if ((await storedAt(reader, root, names, signal)) === undefined && names.length > 0) return undefined
  await mkdir(target, { recursive: true, mode: 0o700 })
  const extraction = new Extraction(reader, await realpath(target), { beside, holds }, signal)
  if (root !== undefined) await extraction.run(root, names)
  return extraction.result
}

export async function storedAt(
  reader: VersionReader,
  root: string | undefined,
  names: readonly string[],
  signal: AbortSignal,
): Promise<StoredEntry | undefined> {
  let entry: StoredEntry | undefined = root === undefined ? undefined : { kind: 'directory', ref: root }
  for (const name of names)
    entry = entry?.kind === 'directory' ? (await listChecked(reader, entry.ref, signal)).get(name) : undefined
  return entry
}

const MAX_NAME_ATTEMPTS = 100
const SCRATCH = 'restore-'
/** The scratch files of this process that are being written. */
const writing = new Set<string>()

class Extraction {
  readonly result: Extracted = { files: 0, bytes: 0, skipped: [] }
  readonly #reader: VersionReader
  readonly #target: string
  readonly #scratch: string
  readonly #signal: AbortSignal
  readonly #budget = new TransferBudget()
  readonly #attempts: number
  readonly #holds: Holds
  #entries = 0

  constructor(reader: VersionReader, target: string, options: { beside: boolean; holds: Holds }, signal: AbortSignal) {
    this.#attempts = options.beside ? MAX_NAME_ATTEMPTS : 1
    this.#holds = options.holds
    this.#reader = reader
    this.#target = target
    // No folder syncs a directory of this name, so half-written files stay here even if the target is in a folder.
    this.#scratch = join(target, OWN_DIRECTORY)
    this.#signal = signal
  }

  async run(root: string, only: string[]): Promise<void> {
    await ensureDirectory(disk, this.#scratch, 0o700)
    try {
      for (const name of (await disk.list(this.#scratch)).keys()) {
        const file = join(this.#scratch, name)
        if (name.startsWith(SCRATCH) && !writing.has(file)) await disk.unlink(file)
      }
      // The version does not say who could read the top directory, which matters unless the target is a folder itself.
      const isFolder = (await disk.stat(markerFile(this.#target))) !== undefined
      await this.#writeDirectory('', root, only, !isFolder && isOpen((await disk.stat(this.#target))!))
    } finally {
      await disk.rmdir(this.#scratch).catch(() => undefined)
    }
  }

  /** @param isExposed - the directory is open here, but may have been private, so its entries must protect themselves */
  async #writeDirectory(directory: string, ref: string, only: string[], isExposed: boolean): Promise<void> {
    const listing = [...(await listChecked(this.#reader, ref, this.#signal))].filter(
      ([name]) => name === (only[0] ?? name) && this.#holds(childOf(directory, name)),
    )
    this.#entries += listing.length
    if (this.#entries > MAX_ENTRIES) throw new Error(TOO_MANY_FILES)
    const write = async ([name, stored]: [string, StoredEntry]): Promise<void> => {
      const entry = isExposed ? { ...stored, isPrivate: true as const } : stored
      const path = childOf(directory, name)
      try {
        const fault = faultOfPath(path, name)
        if (fault !== undefined) throw new Error(fault)
        if (entry.kind === 'file') return await this.#writeFile(directory, name, entry)
        await ensureDirectory(disk, join(this.#target, path), permissionsFor(entry).mode)
        const made = await disk.stat(join(this.#target, path))
        if (made?.kind !== 'directory') throw new Error('a file or link has its name')
        await this.#writeDirectory(path, entry.ref, only.slice(1), isPrivate(entry) && isOpen(made))
      } catch (error) {
        if (this.#signal.aborted || this.#entries > MAX_ENTRIES) throw error
        this.result.skipped.push({ path, reason: reasonOf(error) })
      }
    }
    await inParallel(
      listing.filter(([, entry]) => entry.kind === 'file'),
      write,
    )
    for (const item of listing) if (item[1].kind === 'directory') await write(item)
    await disk.flushDirectory(join(this.#target, directory))
  }

  async #writeFile(directory: string, name: string, file: StoredFile): Promise<void> {
    for (let attempt = 0; attempt < this.#attempts; attempt++) {
      const path = childOf(directory, restoredName(name, attempt))
      if (!(await this.#writeAt(join(this.#target, path), file))) continue
      if (attempt > 0) (this.result.renamed ??= []).push(path)
      this.result.files++
      this.result.bytes += file.size
      return
    }
    throw new Error('another entry already has its name, and was not changed')
  }

  /** @returns whether the path has the file's content afterwards */
  async #writeAt(path: string, file: StoredFile): Promise<boolean> {
    this.#signal.throwIfAborted()
    const there = await disk.stat(path)
    if (there === undefined) return this.#budget.run(file.size, () => this.#create(path, file))
    if (there.kind !== kindOnDisk(file) || there.size !== file.size) return false
    return (await hashOf(readUnchanged(disk, path, there))) === file.hash
  }

  async #create(path: string, file: StoredFile): Promise<boolean> {
    const temporary = join(this.#scratch, SCRATCH + randomBytes(8).toString('hex'))
    writing.add(temporary)
    try {
      const [reader, signal] = [this.#reader, this.#signal]
      if (file.isLink) await createLink(disk, temporary, file, reader.read(file, signal))
      else
        await disk.create(temporary, contentOf({ disk, reader }, file, signal), {
          ...permissionsFor(file),
          mtimeMs: file.mtimeMs,
        })
      return await moveUnlessTaken(disk, temporary, path)
    } finally {
      await disk.unlink(temporary).catch(() => undefined)
      writing.delete(temporary)
    }
  }
}
