import { closeSync, constants, existsSync, openSync, readSync, statSync, type Stats } from 'node:fs'
import { mkdir, open, readdir, readFile, rm, writeFile, type FileHandle } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { PAGE_BYTES, takeBuffer } from '../../../base/host/block-buffers.ts'
import { syncDirectory } from '../../../base/storage/files.ts'
import { InlineReads } from '../../../base/storage/inline-reads.ts'
import { isMissing, storageError } from '../../../base/storage/storage-error.ts'
import { INDEX_DIRECTORY, type Stamp } from './block-index.ts'
import { inPages, isLarge, LARGE_FROM_BYTES } from './large-records.ts'
import type { Range } from './pack-format.ts'
import type { PageCache } from './page-cache.ts'
import { syncFailed } from './refusals.ts'
import type { Place } from './row.ts'

/** Reads in the thread pool share open files, which saves each of them two trips. */
const MAX_READERS = 64
/** Packs are not kept open for longer, so that a read notices a file that has gone. */
const READERS_MS = 1000
/** This is longer than for a database, whose reads can share a trip to the thread pool. */
const INLINE_MS = 4
const SECTOR_BYTES = 4096
/** A bad sector can take seconds, so the rest of a pack counts as unreadable after this many. */
const MAX_BAD_SECTORS = 16

/** The files in `packs`. Only the reads of a range and `probe` turn the system's errors into ours. */
export class PackFiles {
  readonly directory: string
  readonly cache: PageCache
  readonly #store: string
  readonly #readers = { cached: new Map<number, Promise<FileHandle>>(), direct: new Map<number, Promise<FileHandle>>() }
  readonly #inline = new InlineReads(undefined, INLINE_MS)
  /** The pack that was last read on the event loop. */
  #last: { pack: number; descriptor: number } | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(store: string, cache: PageCache) {
    this.cache = cache
    this.#store = store
    this.directory = join(store, 'packs')
  }

  async list(): Promise<number[]> {
    const names = await readdir(this.directory).catch(() => [])
    return names.filter((name) => /^\d{10}\.pack$/.test(name)).map((name) => Number.parseInt(name, 10))
  }

  /** @returns undefined if the pack cannot be found */
  stat(pack: number): Stats | undefined {
    try {
      return statSync(this.#locate(pack), { throwIfNoEntry: false })
    } catch {
      return undefined
    }
  }

  stamp(pack: number): Stamp {
    const stats = this.stat(pack)
    return stats === undefined ? [] : [stats.size, stats.mtimeMs, stats.ctimeMs]
  }

  /** Resolves when the name of the new pack is durable. */
  async create(pack: number): Promise<FileHandle> {
    await this.#makeDirectory()
    await (await open(this.#locate(pack), 'wx', 0o600)).close()
    await Promise.all([this.directory, this.#store].map(syncDirectory)).catch(syncFailed)
    return open(this.#locate(pack), 'r+')
  }

  openDirect(pack: number): Promise<FileHandle> {
    return open(this.#locate(pack), constants.O_WRONLY | constants.O_DIRECT)
  }

  /** Writes a file beside the packs, reads it and removes it. */
  async probe(): Promise<void> {
    const file = join(this.directory, '.probe.tmp')
    try {
      await this.#makeDirectory()
      await writeFile(file, new Uint8Array(LARGE_FROM_BYTES), { mode: 0o600, flush: true })
      await readFile(file)
    } catch (cause) {
      throw storageError(cause, this.directory, 'content.path')
    } finally {
      await rm(file, { force: true }).catch(() => undefined)
    }
  }

  /** @returns null if the pack is missing or ends too early */
  read({ pack, offset }: Place, length: number): Promise<Uint8Array | null> {
    const bytes = Buffer.allocUnsafeSlow(length)
    return this.#reading(pack, async () => {
      for (let at = 0; at < length;) {
        const inPool = async () =>
          (await (await this.#openReader(pack)).read(bytes, at, length - at, offset + at)).bytesRead
        const inline = () => readSync(this.#openNow(pack), bytes, at, length - at, offset + at)
        const count = await (isLarge(length) ? inPool() : this.#inline.run(inline, inPool))
        if (count === 0) return null
        at += count
      }
      return bytes
    })
  }

  /** As `read`, for a block that begins at a page. @returns pooled memory, with the header page before the block */
  readLarge({ pack, offset }: Place, length: number, name: string): Promise<Uint8Array | null> {
    const [record, start] = [takeBuffer(PAGE_BYTES + inPages(length)), offset - PAGE_BYTES]
    const read = async (isDirect: boolean): Promise<Uint8Array | null> => {
      for (let at = 0; at < PAGE_BYTES + length;) {
        const handle = await this.#openReader(pack, isDirect && at === 0 ? 'direct' : 'cached')
        const { bytesRead } = await handle.read(record, at, record.length - at, start + at)
        if (bytesRead === 0) return null
        at += bytesRead
      }
      return record.subarray(PAGE_BYTES, PAGE_BYTES + length)
    }
    return this.#reading(pack, () => this.cache.access({ kind: 'read', names: [name], bytes: length }, read))
  }

  /** Reads a pack, with zeros in place of what cannot be read. */
  async readAll(pack: number): Promise<{ file: Buffer; isWhole: boolean }> {
    // An open file may have been replaced under its name.
    await this.#closeReader(pack)
    const size = this.stat(pack)?.size
    if (size === undefined) return { file: Buffer.alloc(0), isWhole: false }
    const read = (offset: number, length: number) => this.read({ pack, offset }, length).catch(() => null)
    const whole = await read(0, size)
    if (whole !== null) return { file: whole as Buffer, isWhole: true }
    const file = Buffer.alloc(size)
    for (let [at, failures] = [0, 0]; at < size && failures < MAX_BAD_SECTORS; at += SECTOR_BYTES) {
      const sector = await read(at, Math.min(SECTOR_BYTES, size - at))
      if (sector === null) failures += 1
      else file.set(sector, at)
    }
    return { file, isWhole: false }
  }

  /** Syncs a pack, after it has overwritten any ranges with zeros. */
  async settle(pack: number, erased: readonly Range[] = []): Promise<void> {
    // A copy from an archive may be read-only. Windows syncs only a file that is open for writing.
    const handle = await open(this.#locate(pack), 'r+').catch((cause: unknown) =>
      erased.length > 0 || process.platform === 'win32' ? Promise.reject(cause) : open(this.#locate(pack), 'r'),
    )
    try {
      for (const [from, to] of erased) await writeAt(handle, Buffer.alloc(to - from), from)
      await handle.datasync().catch(syncFailed)
    } finally {
      await handle.close()
    }
  }

  async remove(pack: number): Promise<void> {
    await this.#closeReader(pack)
    await rm(this.#locate(pack), { force: true })
    await syncDirectory(this.directory).catch((cause: unknown) => isMissing(cause) || syncFailed(cause))
  }

  async closeReaders(): Promise<void> {
    this.#timer = void clearTimeout(this.#timer)
    this.#closeLast()
    const packs = Object.values(this.#readers).flatMap((readers) => [...readers.keys()])
    await Promise.all(packs.map((pack) => this.#closeReader(pack)))
  }

  async #reading(pack: number, read: () => Promise<Uint8Array | null>): Promise<Uint8Array | null> {
    try {
      return await read()
    } catch (cause) {
      await this.#closeReader(pack)
      if (isMissing(cause)) return null
      throw storageError(cause, this.#locate(pack), 'content.path')
    } finally {
      this.#timer ??= setTimeout(() => void this.closeReaders(), READERS_MS).unref()
    }
  }

  /** Without the index, the drive may be unmounted. A recursive `mkdir` would report a read-only or full disk as ENOENT. */
  async #makeDirectory(): Promise<void> {
    if (!existsSync(join(this.#store, INDEX_DIRECTORY))) return
    await mkdir(this.directory, { mode: 0o700 }).catch((error) => codeOf(error) === 'EEXIST' || Promise.reject(error))
  }

  #openNow(pack: number): number {
    if (this.#last?.pack !== pack) this.#closeLast()
    return (this.#last ??= { pack, descriptor: openSync(this.#locate(pack), 'r') }).descriptor
  }

  #closeLast(): void {
    try {
      if (this.#last !== undefined) closeSync(this.#last.descriptor)
    } catch {
      // Nothing was written, and the descriptor is released anyway.
    }
    this.#last = undefined
  }

  #openReader(pack: number, way: 'cached' | 'direct' = 'cached'): Promise<FileHandle> {
    const [readers, flags] = [this.#readers[way], way === 'direct' ? constants.O_RDONLY | constants.O_DIRECT : 'r']
    const reader = readers.getOrInsertComputed(pack, () => open(this.#locate(pack), flags))
    if (readers.size > MAX_READERS) void this.#closeReader(readers.keys().next().value!)
    return reader
  }

  /** Whoever awaits the handle already starts its read first, and `close` waits for that read. */
  async #closeReader(pack: number): Promise<void> {
    this.#closeLast()
    const closing = Object.values(this.#readers).map(async (readers) => {
      const reader = readers.get(pack)
      readers.delete(pack)
      await reader?.then((handle) => handle.close()).catch(() => undefined)
    })
    await Promise.all(closing)
  }

  #locate(pack: number): string {
    return `${this.directory}${sep}${String(pack).padStart(10, '0')}.pack`
  }
}

export async function writeAt(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let at = 0; at < bytes.length;)
    at += (await handle.write(bytes, at, bytes.length - at, position + at)).bytesWritten
}
