/**
 * The only code that deletes what was a person's file. It believes neither the planner nor the index: it hashes each file
 * itself, and lets it go only after the home cell has hashed its copy of that content too. The one exception is a
 * file that was handed between devices, and that a person has replaced before any version had it.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { hashOf, readUnchanged } from './content.ts'
import { codeOf, ensureDirectory, readText, unlessAbsent, type Disk, type Facts } from './disk.ts'
import { findStored, type WantedFile } from './find-stored.ts'
import { faultOfListing, OWN_DIRECTORY, TRASH_DIRECTORY } from './names.ts'
import type { SyncOptions } from './ports.ts'
import type { RemoteEntry, Tree } from './tree.ts'

const KEEP_MS = 30 * 86_400_000
const SEARCH_MS = 600_000
const MAX_STORED_FILES = 10_000
/** Stored content takes at most this share of the disk. It also leaves this share free, or 5 GiB if that is less. */
const DISK_SHARE = 0.05
const MAX_RESERVE_BYTES = 5 * 1024 ** 3
/** No version has a superseded file, so the smallest ones never leave early. They take at most this share of the disk. */
const SUPERSEDED_SHARE = 0.01
/** A trash that is over a limit shrinks to this share of it, so that the history is not searched for every new file. */
const LOW_WATER = 0.9
/** A file that was modified this shortly before it came, or later, is hashed again after a start. */
const RECENT_MS = 60_000

/** A file is called `TIME-ID`, and gets its hash as a suffix once it was found. `TIME-ID.path` says where it was. */
const NAME = /^(\d+)-([0-9a-f]{12})(?:\.([0-9a-f]{64})|(\.litter)|\.superseded-([0-9a-f]{64}))?$/

export interface Trashed {
  id: string
  atMs: number
  size: number
  /** The hash that was found in a stored version. */
  storedAs?: string | undefined
  /** The hash of the content that a later edit on another device has replaced. */
  supersededAs?: string | undefined
  /** The hash that the file had when it was last read. */
  hash?: string | undefined
  /** The size and time that the file had then. */
  stamp?: string | undefined
  /** Why the search has failed: no version has the file, its stored copy is damaged, or a program still writes it. */
  fault?: 'missing' | 'damaged' | 'open' | undefined
  /** A file such as `.DS_Store`, which was never meant to be stored. */
  isLitter?: boolean
}

type Wanted = WantedFile & { file: Trashed }
type OnFailure = (file: Trashed, error: unknown) => void

const isFull = (error: unknown): boolean => ['ENOSPC', 'EDQUOT'].includes(codeOf(error))
/** The other facts change with each rename. */
const stampOf = ({ size, mtimeMs }: Facts): string => `${size}:${mtimeMs}`
/** The file may expire for as long as it has this hash. */
const spareHashOf = ({ storedAs, supersededAs }: Trashed): string | undefined => storedAs ?? supersededAs
const isDeletable = (file: Trashed): boolean => spareHashOf(file) !== undefined || file.isLitter === true
const isUnsought = (file: Trashed): boolean => !isDeletable(file) && !file.fault

function withoutSmallSuperseded(files: Trashed[], roomBytes: number): Trashed[] {
  const superseded = files.filter(({ supersededAs }) => supersededAs !== undefined)
  const smallest = superseded.sort((a, b) => a.size - b.size || b.atMs - a.atMs).slice(0, MAX_STORED_FILES)
  const kept = new Set(smallest.filter(({ size }) => (roomBytes -= size) >= 0))
  return files.filter((file) => !kept.has(file))
}

export class Trash {
  readonly #disk: Disk
  readonly #options: SyncOptions
  readonly #newest: Tree<RemoteEntry>
  readonly #directory: string
  readonly #files = new Set<Trashed>()
  /** Holds the paths that a full disk could not take. */
  readonly #unwritten = new WeakMap<Trashed, string>()
  readonly #changing = new Semaphore(1)
  readonly #searching = new Semaphore(1)
  /** The versions to look into first. */
  likely: string[] = []
  /** When the home cell was last found to be away. No search can end meanwhile. */
  awayMs = 0

  /** @param newest - follows the newest version, and is empty until the home cell has answered */
  constructor(disk: Disk, options: SyncOptions, newest: Tree<RemoteEntry>) {
    this.#disk = disk
    this.#options = options
    this.#newest = newest
    this.#directory = join(options.directory, OWN_DIRECTORY, TRASH_DIRECTORY)
  }

  /** The oldest comes first. */
  get files(): Trashed[] {
    return [...this.#files].sort((a, b) => a.atMs - b.atMs)
  }

  /** Counts the files that were not found, or whose search has not ended in time. */
  get unstored(): number {
    const overdue = this.#options.clock.now() - SEARCH_MS
    const isLate = ({ atMs }: Trashed): boolean => Math.max(atMs, this.awayMs) < overdue
    return this.files.filter((file) => file.fault !== undefined || (isUnsought(file) && isLate(file))).length
  }

  get hasUnsought(): boolean {
    return this.#files.values().some(isUnsought)
  }

  /** Reads the directory, which a person may have changed, or which may be on another disk by now. */
  load(): Promise<void> {
    return this.#changing.run(async () => {
      const known = new Map(this.files.map((file) => [this.placeOf(file), file]))
      for (const name of (await this.#disk.list(this.#directory).catch(unlessAbsent))?.keys() ?? []) {
        const [, at, id, storedAs, litter, supersededAs] = NAME.exec(name) ?? []
        if (id === undefined || known.delete(join(this.#directory, name))) continue
        const facts = await this.#disk.stat(join(this.#directory, name))
        if (facts === undefined) continue
        const stamp = facts.mtimeMs < Number(at) - RECENT_MS ? stampOf(facts) : undefined
        const marks = { storedAs, supersededAs, isLitter: litter !== undefined }
        this.#files.add({ id, atMs: Number(at), size: facts.size, stamp, ...marks })
      }
      for (const file of known.values()) this.#files.delete(file)
    })
  }

  /** Takes the file at `place`, which had the given path in the folder. */
  async put(
    place: string,
    path: string,
    known: Pick<Trashed, 'hash' | 'isLitter' | 'supersededAs'> = {},
  ): Promise<void> {
    const size = (await this.#disk.stat(place))?.size ?? 0
    const file = { id: randomBytes(6).toString('hex'), atMs: Math.floor(this.#options.clock.now()), size, ...known }
    await ensureDirectory(this.#disk, this.#directory, 0o700)
    // A deletion must still get through on a full disk, because it makes room.
    await this.#disk.create(this.#labelOf(file), [Buffer.from(path)], { mode: 0o600 }).catch((error: unknown) => {
      if (!isFull(error)) throw error
      this.#unwritten.set(file, path)
    })
    await this.#changing.run(async () => {
      await this.#disk.rename(place, this.placeOf(file))
      this.#files.add(file)
    })
  }

  async pathOf(file: Trashed): Promise<string> {
    const path = this.#unwritten.get(file) ?? (await readText(this.#disk, this.#labelOf(file))) ?? ''
    return path.split('/').some((name) => faultOfListing([name]) !== undefined) ? `unnamed-${file.id}` : path
  }

  placeOf({ atMs, id, storedAs, supersededAs, isLitter }: Trashed): string {
    const suffix = isLitter ? 'litter' : (storedAs ?? (supersededAs && `superseded-${supersededAs}`))
    return join(this.#directory, `${atMs}-${id}${suffix === undefined ? '' : `.${suffix}`}`)
  }

  /** Has the next search try the files again whose copy was damaged, or which were open. */
  retry(): void {
    for (const file of this.#files) if (file.fault !== 'missing') file.fault = undefined
  }

  /** A file that a program has written to since it was found, or still has open, no longer counts as stored. */
  async noteChanges(signal: AbortSignal, reading: 'changed' | 'all' = 'changed'): Promise<void> {
    const files = this.files.filter(({ isLitter }) => !isLitter)
    const open = await this.#openAmong(files)
    for (const file of files) {
      const facts = await this.#disk.stat(this.placeOf(file))
      const isUntouched = facts === undefined || (reading === 'changed' && stampOf(facts) === file.stamp)
      file.size = facts?.size ?? file.size
      const hash = spareHashOf(file)
      if (hash === undefined) continue
      if (open.has(file)) await this.#unmark(file, 'open')
      else if (!isUntouched && (await this.#hashOf(file, signal)) !== hash) await this.#unmark(file, undefined)
    }
  }

  /** Looks for the new files in the stored versions. @throws if that must be repeated */
  search(signal: AbortSignal): Promise<void> {
    return this.#searching.run(async () => {
      const files = this.files.filter(isUnsought)
      const [open, sought] = [await this.#openAmong(files), [] as Wanted[]]
      for (const file of files) {
        if (open.has(file)) file.fault = 'open'
        else sought.push({ file, path: await this.pathOf(file), hash: await this.#hashOf(file, signal) })
      }
      const left = await this.#find(sought, signal, ({ file, hash }) => this.#mark(file, hash))
      for (const { file, fault } of left)
        if (fault !== 'unconfirmed') file.fault = fault === undefined ? 'missing' : 'damaged'
      if (left.some(({ fault }) => fault === 'unconfirmed')) throw new Error('the home cell has not confirmed a copy')
    }, signal)
  }

  /** Deletes those of these files that a holder can read now, and litter. @returns the files that are gone */
  async removeStored(files: readonly Trashed[], signal: AbortSignal, onFailure: OnFailure): Promise<Trashed[]> {
    const { readable, unlisted } = await this.#recheck(files, signal)
    for (const file of unlisted) await this.#unmark(file, 'missing')
    return this.#removeUnchanged([...readable, ...files.filter(({ isLitter }) => isLitter)], signal, onFailure)
  }

  /**
   * Deletes stored content that is old or takes too much room.
   * @param neededBytes - are about to be written. With them, only a lack of room deletes anything.
   */
  async trim(signal: AbortSignal, neededBytes?: number): Promise<void> {
    const { clock, store } = this.#options
    // One file that cannot be deleted must not keep the others.
    const remove = (files: Trashed[]): Promise<unknown> => this.#removeUnchanged(files, signal, () => undefined)
    const excess = await this.#excess(neededBytes)
    const cutoff = clock.cutoff(KEEP_MS)
    const old = (neededBytes === undefined ? this.#deletable() : excess).filter(({ atMs }) => atMs < cutoff)
    // The versions of an old file have expired with it, unless the device has only left the file out.
    const isUnknown = this.#newest.size === 0 && (this.#options.only?.length ?? 0) > 0
    const current = this.#currentPaths(old.map(({ storedAs }) => storedAs))
    const expired = old.filter(({ storedAs }) => storedAs === undefined || (!isUnknown && !current.has(storedAs)))
    await remove([...new Set([...expired, ...excess.filter(({ storedAs }) => storedAs === undefined)])])
    const rest = [...new Set([...old, ...excess])].filter((file) => this.#files.has(file))
    const { readable, unlisted } = await this.#recheck(rest, signal)
    const keptSince = unlisted.length === 0 ? 0 : clock.cutoff(await store.copies.keptMs(signal))
    for (const file of unlisted) if (file.atMs >= keptSince) await this.#unmark(file, 'missing')
    await remove([...readable, ...unlisted])
  }

  /** Deletes a file, or lets `take` move it elsewhere. */
  remove(file: Trashed, take = (place: string) => this.#disk.unlink(place).catch(unlessAbsent)): Promise<void> {
    return this.#change(file, async () => {
      await take(this.placeOf(file))
      this.#files.delete(file)
      await this.#disk.unlink(this.#labelOf(file)).catch(unlessAbsent)
    })
  }

  #deletable(): Trashed[] {
    return this.files.filter(isDeletable)
  }

  /** Returns the oldest files that must leave to bring the trash within its limits. */
  async #excess(neededBytes: number | undefined): Promise<Trashed[]> {
    const deletable = this.#deletable()
    if (deletable.length === 0) return []
    const { freeBytes, totalBytes } = await this.#disk.room(this.#directory)
    const files = withoutSmallSuperseded(deletable, totalBytes * SUPERSEDED_SHARE)
    const shareBytes = totalBytes * DISK_SHARE
    const over = (used: number, limit: number): number =>
      neededBytes === undefined && used > limit ? used - limit * LOW_WATER : 0
    const usedBytes = files.reduce((sum, { size }) => sum + size, 0)
    const lackingBytes = (neededBytes ?? 0) + Math.min(shareBytes, MAX_RESERVE_BYTES) - freeBytes
    let excessBytes = Math.max(over(usedBytes, shareBytes), lackingBytes)
    const excessFiles = over(files.length, MAX_STORED_FILES)
    return files.filter(({ size }, index) => (excessBytes -= size) + size > 0 || index < excessFiles)
  }

  /** Maps the hashes that the newest version has to a path there. */
  #currentPaths(hashes: Array<string | undefined>): Map<string | undefined, string> {
    const [wanted, paths] = [new Set(hashes), new Map<string | undefined, string>()]
    for (const [path, entry] of wanted.size === 0 ? [] : this.#newest.entries())
      if (entry.kind === 'file' && wanted.has(entry.hash)) paths.set(entry.hash, path)
    return paths
  }

  /** Also looks at the path that the content has now, where it may have been stored again. @returns what is left */
  async #find(sought: Wanted[], signal: AbortSignal, onFound: (found: Wanted) => Promise<unknown>): Promise<Wanted[]> {
    const left = new Set(sought)
    const look = async (files: Wanted[]): Promise<void> => {
      for await (const found of findStored(this.#options.store, files, this.likely, signal))
        if (left.delete(found)) await onFound(found)
    }
    await look(sought)
    const current = this.#currentPaths(Array.from(left, ({ hash }) => hash))
    const moved = [...left].filter(({ hash, path }) => (current.get(hash) ?? path) !== path)
    await look(moved.map((wanted) => Object.assign(wanted, { path: current.get(wanted.hash)! })))
    return [...left]
  }

  /** Looks again for files that were found before, because their copies may have been pruned or damaged since. */
  #recheck(files: readonly Trashed[], signal: AbortSignal): Promise<{ readable: Trashed[]; unlisted: Trashed[] }> {
    const [readable, unlisted, sought] = [[] as Trashed[], [] as Trashed[], [] as Wanted[]]
    // A download that needs no room must not wait for a search.
    if (files.length === 0) return Promise.resolve({ readable, unlisted })
    return this.#searching.run(async () => {
      for (const file of files)
        if (file.storedAs !== undefined) sought.push({ file, path: await this.pathOf(file), hash: file.storedAs })
      for (const { file, fault } of await this.#find(sought, signal, async (found) => readable.push(found.file))) {
        if (fault === undefined) unlisted.push(file)
        else await this.#unmark(file, fault === 'unreadable' ? 'damaged' : undefined)
      }
      return { readable, unlisted }
    }, signal)
  }

  /** A program that had a file open may have written to it since it was found. @returns the files that are gone */
  async #removeUnchanged(files: Trashed[], signal: AbortSignal, onFailure: OnFailure): Promise<Trashed[]> {
    const [open, gone] = [await this.#openAmong(files), [] as Trashed[]]
    for (const file of files.filter(isDeletable)) {
      try {
        if (!file.isLitter && open.has(file)) await this.#unmark(file, 'open')
        else if (file.isLitter || (await this.#hashOf(file, signal)) === spareHashOf(file))
          await this.remove(file).then(() => gone.push(file))
        else await this.#unmark(file, undefined)
      } catch (error) {
        signal.throwIfAborted()
        onFailure(file, error)
      }
    }
    return gone
  }

  async #openAmong(files: readonly Trashed[]): Promise<Set<Trashed>> {
    const byPlace = new Map(files.map((file) => [this.placeOf(file), file]))
    const writers = await this.#disk.writers?.([...byPlace.keys()])
    return new Set(writers?.keys().map((place) => byPlace.get(place)!))
  }

  #change(file: Trashed, task: () => Promise<void>): Promise<void> {
    return this.#changing.run(async () => (this.#files.has(file) ? task() : undefined))
  }

  #mark(file: Trashed, storedAs: string | undefined): Promise<void> {
    const marks = { storedAs, supersededAs: undefined }
    return this.#change(file, async () => {
      if ((await this.#disk.stat(this.placeOf(file))) === undefined) this.#files.delete(file)
      else await this.#disk.rename(this.placeOf(file), this.placeOf({ ...file, ...marks }))
      Object.assign(file, marks)
    })
  }

  /** Without a fault, the next search looks for the file again. */
  async #unmark(file: Trashed, fault: Trashed['fault']): Promise<void> {
    file.hash ??= spareHashOf(file)
    await this.#mark(file, undefined)
    file.fault = fault
  }

  /** @returns an empty text if the file cannot be read, or is being written */
  async #hashOf(file: Trashed, signal: AbortSignal): Promise<string> {
    const facts = await this.#disk.stat(this.placeOf(file))
    const hash = facts && (await hashOf(readUnchanged(this.#disk, this.placeOf(file), facts, signal)).catch(() => ''))
    signal.throwIfAborted()
    if (facts !== undefined) Object.assign(file, { hash, size: facts.size, stamp: stampOf(facts) })
    return hash ?? ''
  }

  #labelOf({ atMs, id }: Trashed): string {
    return join(this.#directory, `${atMs}-${id}.path`)
  }
}
