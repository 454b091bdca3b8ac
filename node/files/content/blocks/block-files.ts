import { hash } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { mkdir, opendir, readdir, readFile, rm, stat, statfs, unlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { base32upper } from 'multiformats/bases/base32'
import * as Digest from 'multiformats/hashes/digest'
import type { MultihashDigest } from 'multiformats/hashes/interface'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { measureDisk } from '../../../base/system/disk-space.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { ensureDataDirectory } from '../../../base/storage/files.ts'
import { isMissing, storageError } from '../../../base/storage/storage-error.ts'
import { INDEX_DIRECTORY } from './block-index.ts'
import { DirectorySyncs } from './directory-syncs.ts'
import { readWhole, syncFailed, writeSynced } from './file-io.ts'
import { PageCache } from './page-cache.ts'
import { markIfEmpty } from './records-mark.ts'
import { readDiskWork } from '../../../base/system/direct-io.ts'
import { rename } from '../../../base/system/files.ts'

const EXTENSION = '.data'
const CONFIG_KEY = 'content.path'
const DIRECTORY_MODE = 0o700
/** More at once do not make the disk faster, only its queue longer. */
const MAX_WRITES = 16
/** Where an unfinished file lies; emptied when the store opens. */
const UNFINISHED = 'unfinished'
/** The name is that of an unfinished file, so that `list` removes one that a crash has left. */
const PROBE = '.probe.tmp'
const PROBE_BYTES = 131_072
const SHARD = /^[A-Z2-7]{2}$/
/** Matches the files that blockstore-fs, which wrote older stores, leaves after an interrupted write. */
const OLD_UNFINISHED = /^\..*\.tmp$/

/**
 * Blocks as files, laid out as blockstore-fs does (`next-to-last/2`): the multihash in base32upper,
 * in a directory named by its last two letters. A file is there whole or not at all.
 */
export class BlockFiles {
  readonly #path: string
  readonly #syncs = new DirectorySyncs()
  readonly #cache = new PageCache()
  readonly #writes = new Semaphore(MAX_WRITES)
  readonly #directories = new Map<string, Promise<void>>()
  readonly #settled = new Map<string, Promise<void>>()
  #unfinished = 0
  #device: number | undefined

  constructor(path: string) {
    this.#path = path
  }

  /** @throws {CodedError} E_DISK_FULL, E_STORAGE_* */
  async open(): Promise<void> {
    await ensureDataDirectory(this.#path, CONFIG_KEY)
    try {
      const device = (this.#device = (await stat(this.#path)).dev)
      this.#cache.open((await statfs(this.#path)).type, () => readDiskWork(device))
      await markIfEmpty(this.#path)
      await rm(join(this.#path, UNFINISHED), { recursive: true, force: true })
      await mkdir(join(this.#path, UNFINISHED), { mode: DIRECTORY_MODE })
    } catch (cause) {
      throw storageError(cause, this.#path, CONFIG_KEY)
    }
  }

  /** @returns bytes that may still be written to this disk */
  async free(): Promise<{ free: number; total: number }> {
    return measureDisk(this.#path).catch((cause: unknown) => {
      throw storageError(cause, this.#path, CONFIG_KEY)
    })
  }

  /**
   * Resolves when the bytes survive a power cut, under their name.
   *
   * @throws {CodedError} E_STORAGE_SYNC when nobody knows what is on disk; E_DISK_FULL, E_STORAGE_*
   *   when there is no such file
   */
  async write(multihash: MultihashDigest, bytes: Uint8Array): Promise<void> {
    const { directory, file } = this.#place(multihash)
    await this.#writes.run(async () => {
      try {
        await this.#writeInto(directory, file, bytes)
        await this.#syncs.sync(directory).catch(syncFailed)
      } catch (cause) {
        throw storageError(cause, file, CONFIG_KEY)
      }
    })
  }

  /** Writes a file beside that of a block, reads it and removes it. @throws {CodedError} as `write` */
  async probe(multihash: MultihashDigest): Promise<void> {
    const { directory } = this.#place(multihash)
    const file = join(directory, PROBE)
    try {
      await this.#writeInto(directory, file, new Uint8Array(PROBE_BYTES))
      await readFile(file).finally(() => unlink(file))
    } catch (cause) {
      throw storageError(cause, directory, CONFIG_KEY)
    }
  }

  isDirectoryGone(multihash: MultihashDigest): Promise<boolean> {
    return isGone(this.#place(multihash).directory)
  }

  /** Whether the store was deleted with its index. A drive that was unmounted does not count. */
  async isWiped(): Promise<boolean> {
    if (!(await isGone(join(this.#path, INDEX_DIRECTORY)))) return false
    const place = await stat(this.#path).catch(() => stat(dirname(this.#path)).catch(() => undefined))
    return place?.dev === this.#device
  }

  /** @returns memory that may be pooled; undefined when there is no such file, null when it has another size */
  async read(multihash: MultihashDigest, size: number): Promise<Uint8Array | undefined | null> {
    const { file } = this.#place(multihash)
    try {
      const access = { kind: 'read', name: file, bytes: size } as const
      return await this.#cache.access(access, (isDirect) => readWhole(file, size, isDirect))
    } catch (cause) {
      if (isMissing(cause)) return undefined
      throw storageError(cause, file)
    }
  }

  /** @returns bytes of the file, undefined when there is none */
  async sizeOf(multihash: MultihashDigest): Promise<number | undefined> {
    const { file } = this.#place(multihash)
    try {
      return (await stat(file)).size
    } catch (cause) {
      if (isMissing(cause)) return undefined
      throw storageError(cause, file)
    }
  }

  /** As `sizeOf`, on the event loop, which is ten times as fast. @returns undefined after any failure */
  measure(multihash: MultihashDigest): number | undefined {
    try {
      return statSync(this.#place(multihash).file).size
    } catch {
      return undefined
    }
  }

  /** The result changes whenever a file of a block is made or removed. There are at most 1,024 directories. */
  stampDirectories(): string {
    try {
      const shards = readdirSync(this.#path).filter((name) => SHARD.test(name))
      return hash(
        'sha256',
        shards
          .sort()
          .map((name) => name + statSync(join(this.#path, name)).mtimeMs)
          .join(),
      )
    } catch {
      return ''
    }
  }

  /** Resolves when the name of a file that an earlier run left is durable. */
  async settle(multihash: MultihashDigest): Promise<void> {
    const { directory, file } = this.#place(multihash)
    const settled = this.#settled.get(directory) ?? this.#syncs.sync(directory).catch(syncFailed)
    this.#settled.set(directory, settled)
    try {
      await settled
    } catch (cause) {
      throw storageError(cause, file, CONFIG_KEY)
    }
  }

  /** Resolves when the removal is durable. @returns whether there was such a file */
  async remove(multihash: MultihashDigest): Promise<boolean> {
    const { directory, file } = this.#place(multihash)
    try {
      await unlink(file)
      await this.#syncs.sync(directory).catch(syncFailed)
      return true
    } catch (cause) {
      if (isMissing(cause)) return false
      throw storageError(cause, file)
    }
  }

  /** The multihash of every file, a directory at a time; leaves files that are no blocks alone. */
  async *list(): AsyncGenerator<MultihashDigest> {
    for (const shard of await readdir(this.#path)) {
      if (!SHARD.test(shard)) continue
      for await (const { name } of await opendir(join(this.#path, shard))) {
        const multihash = decodeName(name)
        if (multihash !== undefined) yield multihash
        else if (OLD_UNFINISHED.test(name)) await rm(join(this.#path, shard, name), { force: true })
      }
    }
  }

  #place(multihash: MultihashDigest): { directory: string; file: string } {
    const name = base32upper.encode(multihash.bytes)
    const directory = join(this.#path, name.slice(-2))
    return { directory, file: join(directory, `${name}${EXTENSION}`) }
  }

  /** Makes the directories again if they have gone, unless the index has gone with them. */
  async #writeInto(directory: string, file: string, bytes: Uint8Array): Promise<void> {
    try {
      await this.#directory(directory)
      await this.#writeFile(file, bytes)
    } catch (cause) {
      if (!isMissing(cause) || (await isGone(join(this.#path, INDEX_DIRECTORY)))) throw cause
      this.#directories.delete(directory)
      await makeDirectory(join(this.#path, UNFINISHED))
      await this.#directory(directory)
      await this.#writeFile(file, bytes)
    }
  }

  #writeFile(file: string, bytes: Uint8Array): Promise<void> {
    return this.#cache.access({ kind: 'write', name: file, bytes: bytes.length }, async (isDirect) => {
      const temporary = join(this.#path, UNFINISHED, String(this.#unfinished++))
      try {
        await writeSynced(temporary, bytes, isDirect)
        await rename(temporary, file)
      } catch (cause) {
        await rm(temporary, { force: true }).catch(() => undefined)
        throw cause
      }
    })
  }

  /** Makes it once, durably: without its entry on disk a power cut would take all files in it. */
  #directory(directory: string): Promise<void> {
    let made = this.#directories.get(directory)
    if (made === undefined) {
      made = makeDirectory(directory).then(async (isNew) => {
        if (isNew) await this.#syncs.sync(this.#path).catch(syncFailed)
      })
      made.catch(() => this.#directories.delete(directory))
      this.#directories.set(directory, made)
    }
    return made
  }
}

/** A recursive `mkdir` would report a read-only or full disk as ENOENT. @returns whether the directory is new */
export function makeDirectory(path: string): Promise<boolean> {
  return mkdir(path, { mode: DIRECTORY_MODE }).then(
    () => true,
    (error: unknown) => (codeOf(error) === 'EEXIST' ? false : Promise.reject(error)),
  )
}

function isGone(path: string): Promise<boolean> {
  return stat(path).then(() => false, isMissing)
}

function decodeName(name: string): MultihashDigest | undefined {
  if (!name.endsWith(EXTENSION)) return undefined
  try {
    return Digest.decode(base32upper.decode(name.slice(0, -EXTENSION.length)))
  } catch {
    return undefined
  }
}
