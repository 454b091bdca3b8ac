import type { FileHandle } from 'node:fs/promises'
import * as raw from 'multiformats/codecs/raw'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { PAGE_BYTES } from '../../../base/host/block-buffers.ts'
import { marginOf, spaceAt } from '../../../base/storage/disk-room.ts'
import type { Change } from './block-index.ts'
import { inPages, LargeRecords, MAX_LARGE_AT_ONCE } from './large-records.ts'
import { writeAt, type PackFiles } from './pack-files.ts'
import { encodeHeader } from './pack-format.ts'
import { syncFailed } from './refusals.ts'

/** A pack of small blocks is sealed when it reaches one of these. */
const FULL = { bytes: 8_388_608, records: 8192 }
/** With these errors a direct write has refused the bytes, whereas with others the disk has lost them. */
const REFUSALS = ['EINVAL', 'ENOSPC', 'EDQUOT', 'EFBIG']

/** Small and large blocks lie in different packs, so that the large ones stay aligned. */
export type PackKind = 'small' | 'large'

/** A pack that takes blocks. It has one write and one sync at a time, and the two may overlap. */
export class OpenPack {
  readonly pack: number
  /** The end of the last write that has succeeded. */
  bytes = 0
  /** The blocks up to here have rows, if only in memory. */
  acceptedBytes = 0
  /** Settles when all that was given to this pack has been accepted or has failed. */
  settled: Promise<unknown> = Promise.resolve()
  /** The pack takes no more blocks once this is set. */
  sealed: Promise<void> | undefined
  readonly #files: PackFiles
  readonly #kind: PackKind
  readonly #handle: FileHandle
  readonly #inode: number | undefined
  readonly #fullBytes: number
  #direct: FileHandle | undefined
  #records = 0
  #isWriting = false
  #syncedBytes = 0
  #syncing: Promise<void> | undefined
  #failedSync: unknown

  constructor(files: PackFiles, pack: number, handle: FileHandle, kind: PackKind) {
    this.pack = pack
    this.#files = files
    this.#handle = handle
    this.#kind = kind
    this.#inode = files.stat(pack)?.ino
    // A collection can then rewrite any pack within the room that content leaves on a full disk. That is usually 32 MiB.
    this.#fullBytes = kind === 'large' ? marginOf('content', spaceAt(files.directory)) / 2 : FULL.bytes
  }

  /** How much of the pack is used, from 0 to 1 or a little more. */
  get share(): number {
    return Math.max(this.bytes / this.#fullBytes, this.#records / FULL.records)
  }

  /** Whether the file is as the writes have left it. After a failed write it may be longer. */
  get isIntact(): boolean {
    const size = this.ownSize
    return size === this.bytes || (this.#isWriting && size !== undefined)
  }

  /** The size of the file, unless somebody has cut, replaced or removed it. */
  get ownSize(): number | undefined {
    const stats = this.#files.stat(this.pack)
    return stats !== undefined && stats.ino === this.#inode && stats.size >= this.bytes ? stats.size : undefined
  }

  /** Writes as many of the first blocks as fit. @returns their changes, with the places and without the bytes */
  async write(puts: readonly Change[]): Promise<Change[]> {
    if (this.#failedSync !== undefined) throw this.#failedSync
    const large = this.#kind === 'large' ? new LargeRecords() : undefined
    const [small, placed] = [[] as Uint8Array[], [] as Change[]]
    let end = this.bytes
    for (const { key, row, before, bytes } of puts.slice(0, large ? MAX_LARGE_AT_ONCE : FULL.records - this.#records)) {
      if (end >= this.#fullBytes) break
      const room = large && PAGE_BYTES
      const header = encodeHeader(
        row!.codecs[0] ?? raw.code,
        key,
        bytes!.length,
        { pack: this.pack, offset: end },
        room,
      )
      const place = { pack: this.pack, offset: end + (room ?? header.length) }
      if (large) large.add(header, bytes!)
      else small.push(header, bytes!)
      // The key may be a view of a large message, which must not stay in memory.
      placed.push({ key: new Uint8Array(key), before, row: { ...row!, place } })
      end = place.offset + (large ? inPages(bytes!.length) : bytes!.length)
    }
    this.#isWriting = true
    try {
      if (large) await this.#writePages(large.parts, placed, end - this.bytes)
      else await writeAt(this.#handle, Buffer.concat(small), this.bytes)
      this.bytes = end
      this.#records += placed.length
      return placed
    } finally {
      this.#isWriting = false
      large?.free()
    }
  }

  /** Resolves when the bytes up to `end` are durable. All writes that end during a sync share the next one. */
  async sync(end: number): Promise<void> {
    // Two syncs at once would not both learn of a failure.
    while (this.#failedSync === undefined && this.#syncedBytes < end)
      await (this.#syncing ??= this.#syncOnce().finally(() => (this.#syncing = undefined)))
    if (this.#failedSync !== undefined) throw this.#failedSync
  }

  async close(): Promise<void> {
    await Promise.all([this.#handle.close(), this.#direct?.close()])
  }

  #writePages(parts: Uint8Array[], placed: readonly Change[], bytes: number): Promise<void> {
    const names = placed.map(({ key }) => keyOf(key))
    return this.#files.cache.access({ kind: 'write', names, bytes }, async (isDirect) => {
      const handle = isDirect ? (this.#direct ??= await this.#files.openDirect(this.pack)) : this.#handle
      const { bytesWritten } = await handle
        .writev(parts, this.bytes)
        .catch((error: unknown) =>
          isDirect && !REFUSALS.includes(codeOf(error)) ? syncFailed(error) : Promise.reject(error),
        )
      // Only a further write tells why one was short.
      if (bytesWritten < bytes)
        await writeAt(this.#handle, Buffer.concat(parts).subarray(bytesWritten), this.bytes + bytesWritten)
    })
  }

  async #syncOnce(): Promise<void> {
    const { bytes } = this
    try {
      await this.#handle.datasync().catch(syncFailed)
      this.#syncedBytes = bytes
    } catch (error) {
      this.#failedSync = error
      // The next start would read these blocks from the kernel's cache, although the disk may lack them.
      await this.#handle.truncate(this.#syncedBytes).catch(() => undefined)
    }
  }
}
