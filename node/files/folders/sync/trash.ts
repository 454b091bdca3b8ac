/**
 * The only code that deletes what was a person's file. It believes neither the planner nor the index: it hashes each file
 * itself, and lets it go only after it has found that content in a stored version.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { hashOf, readUnchanged } from './content.ts'
import { codeOf, ensureDirectory, readText, unlessAbsent, type Disk } from './disk.ts'
import { findStored, type Sought } from './find-stored.ts'
import { faultOfListing, OWN_DIRECTORY, TRASH_DIRECTORY } from './names.ts'
import type { SyncOptions } from './ports.ts'

const KEEP_MS = 30 * 86_400_000
const SEARCH_MS = 600_000
const MAX_STORED_FILES = 10_000
/** Stored content takes at most this share of the disk. It also leaves this share free, or 5 GiB if that is less. */
const DISK_SHARE = 0.05
const MAX_RESERVE_BYTES = 5 * 1024 ** 3

/** A file is called `TIME-ID`, and gets its hash as a suffix once it was found. `TIME-ID.path` says where it was. */
const NAME = /^(\d+)-([0-9a-f]{12})(?:\.([0-9a-f]{64}))?$/

export interface Trashed {
  id: string
  atMs: number
  size: number
  /** The hash that was found in a stored version. */
  storedAs?: string | undefined
  /** The whole history was searched in vain. */
  isMissing?: boolean
}

const isFull = (error: unknown): boolean => ['ENOSPC', 'EDQUOT'].includes(codeOf(error))

export class Trash {
  readonly #disk: Disk
  readonly #options: SyncOptions
  readonly #directory: string
  readonly #files = new Set<Trashed>()
  /** Holds the paths that a full disk could not take. */
  readonly #unwritten = new WeakMap<Trashed, string>()
  readonly #changing = new Semaphore(1)
  readonly #searching = new Semaphore(1)
  /** The versions to look into first. */
  likely: string[] = []

  constructor(disk: Disk, options: SyncOptions) {
    this.#disk = disk
    this.#options = options
    this.#directory = join(options.directory, OWN_DIRECTORY, TRASH_DIRECTORY)
  }

  /** The oldest comes first. */
  get files(): Trashed[] {
    return [...this.#files].sort((a, b) => a.atMs - b.atMs)
  }

  /** Counts the files that were not found, or whose search has not ended in time. */
  get unstored(): number {
    const overdue = this.#options.clock.now() - SEARCH_MS
    return this.files.filter((file) => file.isMissing === true || (isUnsought(file) && file.atMs < overdue)).length
  }

  get hasUnsought(): boolean {
    return this.#files.values().some(isUnsought)
  }

  /** Reads the directory, which a person may have changed, or which may be on another disk by now. */
  load(): Promise<void> {
    return this.#changing.run(async () => {
      const known = new Map(this.files.map((file) => [this.#placeOf(file), file]))
      for (const name of (await this.#disk.list(this.#directory).catch(unlessAbsent))?.keys() ?? []) {
        const [, at, id, storedAs] = NAME.exec(name) ?? []
        if (id === undefined || known.delete(join(this.#directory, name))) continue
        const facts = await this.#disk.stat(join(this.#directory, name))
        if (facts !== undefined) this.#files.add({ id, atMs: Number(at), size: facts.size, storedAs })
      }
      for (const file of known.values()) this.#files.delete(file)
    })
  }

  /** Takes the file at `place`, which had the given path in the folder. */
  async put(place: string, path: string): Promise<void> {
    const size = (await this.#disk.stat(place))?.size ?? 0
    const file = { id: randomBytes(6).toString('hex'), atMs: Math.floor(this.#options.clock.now()), size }
    await ensureDirectory(this.#disk, this.#directory, 0o700)
    // A deletion must still get through on a full disk, because it makes room.
    await this.#disk.create(this.#labelOf(file), [Buffer.from(path)], { mode: 0o600 }).catch((error: unknown) => {
      if (!isFull(error)) throw error
      this.#unwritten.set(file, path)
    })
    await this.#changing.run(async () => {
      await this.#disk.rename(place, this.#placeOf(file))
      this.#files.add(file)
    })
  }

  async pathOf(file: Trashed): Promise<string> {
    const path = this.#unwritten.get(file) ?? (await readText(this.#disk, this.#labelOf(file))) ?? ''
    return path.split('/').some((name) => faultOfListing([name]) !== undefined) ? `unnamed-${file.id}` : path
  }

  /** Looks for the new files in the stored versions. */
  search(signal: AbortSignal): Promise<void> {
    return this.#searching.run(async () => {
      const sought: Array<Sought & { file: Trashed }> = []
      for (const file of this.files.filter(isUnsought))
        sought.push({ file, path: await this.pathOf(file), hash: await this.#hashOf(file, signal) })
      for await (const { file, hash } of findStored(this.#options.store, sought, this.likely, signal))
        await this.#change(file, () => this.#mark(file, hash))
      for (const { file } of sought) file.isMissing = file.storedAs === undefined
    }, signal)
  }

  /** Looks again for files that were found before, because their versions may have been pruned or have expired since. */
  recheck(files: readonly Trashed[], signal: AbortSignal): Promise<void> {
    return this.#searching.run(async () => {
      const lapsed = new Set<Sought & { file: Trashed }>()
      for (const file of files)
        if (file.storedAs !== undefined) lapsed.add({ file, path: await this.pathOf(file), hash: file.storedAs })
      for await (const found of findStored(this.#options.store, [...lapsed], this.likely, signal)) lapsed.delete(found)
      for (const { file } of lapsed) {
        file.isMissing = true
        await this.#change(file, () => this.#mark(file, undefined))
      }
    }, signal)
  }

  /** Deletes stored content that is old or takes too much room. @param neededBytes - are about to be written */
  async trim(signal: AbortSignal, neededBytes = 0): Promise<void> {
    const stored = this.files.filter(({ storedAs }) => storedAs !== undefined)
    if (stored.length === 0) return
    const { freeBytes, totalBytes } = await this.#disk.room(this.#directory)
    const shareBytes = totalBytes * DISK_SHARE
    const usedBytes = stored.reduce((sum, { size }) => sum + size, 0)
    let excessBytes = Math.max(
      usedBytes - shareBytes,
      neededBytes + Math.min(shareBytes, MAX_RESERVE_BYTES) - freeBytes,
    )
    const cutoff = this.#options.clock.cutoff(KEEP_MS)
    for (const [index, file] of stored.entries()) {
      if (excessBytes <= 0 && file.atMs >= cutoff && stored.length - index <= MAX_STORED_FILES) return
      // One file that cannot be deleted must not keep the others.
      if (await this.removeIfStored(file, signal).catch(() => signal.throwIfAborted())) excessBytes -= file.size
    }
  }

  /** A program that had the file open may have written to it since it was found. @returns whether it was deleted */
  async removeIfStored(file: Trashed, signal: AbortSignal): Promise<boolean> {
    if (file.storedAs === undefined) return false
    const isStored = (await this.#hashOf(file, signal)) === file.storedAs
    await (isStored ? this.remove(file) : this.#change(file, () => this.#mark(file, undefined)))
    return isStored
  }

  /** Deletes a file, or lets `take` move it elsewhere. */
  remove(file: Trashed, take = (place: string) => this.#disk.unlink(place).catch(unlessAbsent)): Promise<void> {
    return this.#change(file, async () => {
      await take(this.#placeOf(file))
      this.#files.delete(file)
      await this.#disk.unlink(this.#labelOf(file)).catch(unlessAbsent)
    })
  }

  #change(file: Trashed, task: () => Promise<void>): Promise<void> {
    return this.#changing.run(async () => (this.#files.has(file) ? task() : undefined))
  }

  async #mark(file: Trashed, storedAs: string | undefined): Promise<void> {
    if ((await this.#disk.stat(this.#placeOf(file))) === undefined) this.#files.delete(file)
    else await this.#disk.rename(this.#placeOf(file), this.#placeOf({ ...file, storedAs }))
    file.storedAs = storedAs
  }

  /** @returns an empty text if the file cannot be read, or is being written */
  async #hashOf(file: Trashed, signal: AbortSignal): Promise<string> {
    const facts = await this.#disk.stat(this.#placeOf(file))
    const hash = facts && (await hashOf(readUnchanged(this.#disk, this.#placeOf(file), facts, signal)).catch(() => ''))
    signal.throwIfAborted()
    return hash ?? ''
  }

  #placeOf({ atMs, id, storedAs }: Trashed): string {
    return join(this.#directory, `${atMs}-${id}${storedAs === undefined ? '' : `.${storedAs}`}`)
  }

  #labelOf({ atMs, id }: Trashed): string {
    return join(this.#directory, `${atMs}-${id}.path`)
  }
}

function isUnsought({ storedAs, isMissing }: Trashed): boolean {
  return storedAs === undefined && isMissing !== true
}
