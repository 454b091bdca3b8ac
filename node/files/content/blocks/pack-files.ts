import { closeSync, existsSync, openSync, readSync, statSync, type Stats } from 'node:fs'
import { open, readdir, rm, type FileHandle } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { syncDirectory } from '../../../base/storage/files.ts'
import { InlineReads } from '../../../base/storage/inline-reads.ts'
import { isMissing, storageError } from '../../../base/storage/storage-error.ts'
import { makeDirectory } from './block-files.ts'
import { syncFailed } from './file-io.ts'
import { INDEX_DIRECTORY, type Stamp } from './block-index.ts'
import type { Range } from './pack-format.ts'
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

/** The files in `packs`. Only `read` turns the system's errors into ours. */
export class PackFiles {
  readonly directory: string
  readonly #store: string
  readonly #readers = new Map<number, Promise<FileHandle>>()
  readonly #inline = new InlineReads(undefined, INLINE_MS)
  /** The pack that was last read on the event loop. */
  #last: { pack: number; descriptor: number } | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(store: string) {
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
    // Without the index, the drive may be unmounted.
    if (existsSync(join(this.#store, INDEX_DIRECTORY))) await makeDirectory(this.directory)
    await (await open(this.#locate(pack), 'wx', 0o600)).close()
    await Promise.all([this.directory, this.#store].map(syncDirectory)).catch(syncFailed)
    return open(this.#locate(pack), 'r+')
  }

  /** @returns null if the pack is missing or ends too early */
  async read({ pack, offset }: Place, length: number): Promise<Uint8Array | null> {
    const bytes = Buffer.allocUnsafeSlow(length)
    try {
      for (let at = 0; at < length;) {
        this.#timer ??= setTimeout(() => void this.closeReaders(), READERS_MS).unref()
        const count = await this.#inline.run(
          () => readSync(this.#openNow(pack), bytes, at, length - at, offset + at),
          async () => (await (await this.#openReader(pack)).read(bytes, at, length - at, offset + at)).bytesRead,
        )
        if (count === 0) return null
        at += count
      }
      return bytes
    } catch (cause) {
      await this.#closeReader(pack)
      if (isMissing(cause)) return null
      throw storageError(cause, this.#locate(pack), 'content.path')
    }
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
    await Promise.all([...this.#readers.keys()].map((pack) => this.#closeReader(pack)))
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

  #openReader(pack: number): Promise<FileHandle> {
    const reader = this.#readers.get(pack) ?? open(this.#locate(pack), 'r')
    this.#readers.set(pack, reader)
    if (this.#readers.size > MAX_READERS) void this.#closeReader(this.#readers.keys().next().value!)
    return reader
  }

  /** Whoever awaits the handle already starts its read first, and `close` waits for that read. */
  async #closeReader(pack: number): Promise<void> {
    this.#closeLast()
    const reader = this.#readers.get(pack)
    this.#readers.delete(pack)
    await reader?.then((handle) => handle.close()).catch(() => undefined)
  }

  #locate(pack: number): string {
    return `${this.directory}${sep}${String(pack).padStart(10, '0')}.pack`
  }
}

export async function writeAt(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let at = 0; at < bytes.length;)
    at += (await handle.write(bytes, at, bytes.length - at, position + at)).bytesWritten
}
