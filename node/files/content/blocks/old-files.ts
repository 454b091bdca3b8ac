import { hash } from 'node:crypto'
import { readdirSync, statSync } from 'node:fs'
import { readdir, readFile, rm, rmdir, stat, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { base32upper } from 'multiformats/bases/base32'
import * as Digest from 'multiformats/hashes/digest'
import type { MultihashDigest } from 'multiformats/hashes/interface'
import { syncDirectory } from '../../../base/storage/files.ts'
import { isMissing, storageError } from '../../../base/storage/storage-error.ts'
import { MAX_BLOCK_BYTES } from '../constants.ts'
import { syncFailed } from './refusals.ts'
import { isGone } from './store-directory.ts'

const EXTENSION = '.data'
/** Sorting so many names takes about 30 MB. */
const SORTED_AT_ONCE = 131_072
const SHARD = /^[A-Z2-7]{2}$/
/** Matches the files that an interrupted write has left. */
const UNFINISHED = /^\..*\.tmp$/

/**
 * The files in which releases up to 0.9.0 kept single blocks. They are read until they have moved into packs. A file is
 * named by its multihash in base32upper, and its directory by the last two letters of that.
 */
export class OldFiles {
  readonly #path: string
  readonly #settled = new Map<string, Promise<void>>()

  constructor(path: string) {
    this.#path = path
  }

  isDirectoryGone(multihash: MultihashDigest): Promise<boolean> {
    return isGone(this.#place(multihash).directory)
  }

  /** @returns undefined if there is no such file, and null if it is too large for a block */
  async read(multihash: MultihashDigest): Promise<Uint8Array | undefined | null> {
    const size = await this.sizeOf(multihash)
    if (size === undefined) return undefined
    return size > MAX_BLOCK_BYTES ? null : this.#ifThere(multihash, (file) => readFile(file))
  }

  /** @returns undefined if there is no such file */
  sizeOf(multihash: MultihashDigest): Promise<number | undefined> {
    return this.#ifThere(multihash, async (file) => (await stat(file)).size)
  }

  /** As `sizeOf`, on the event loop, which is ten times as fast. @returns undefined after any failure */
  measure(multihash: MultihashDigest): number | undefined {
    try {
      return statSync(this.#place(multihash).file).size
    } catch {
      return undefined
    }
  }

  /** The result changes whenever a file of a block is made or removed. */
  stampDirectories(): string {
    try {
      const stamps = this.#listShards().map((name) => name + statSync(join(this.#path, name)).mtimeMs)
      return hash('sha256', stamps.join())
    } catch {
      return ''
    }
  }

  /** Resolves when the name of a file that an earlier run left is durable. */
  async settle(multihash: MultihashDigest): Promise<void> {
    const { directory, file } = this.#place(multihash)
    try {
      await this.#settled.getOrInsertComputed(directory, () => syncDirectory(directory).catch(syncFailed))
    } catch (cause) {
      throw storageError(cause, file, 'content.path')
    }
  }

  /** Resolves when the removal is durable. @returns whether there was such a file */
  async remove(multihash: MultihashDigest): Promise<boolean> {
    const isRemoved = await this.#ifThere(multihash, (file) => unlink(file).then(() => true))
    // The directory goes with its last file.
    if (isRemoved) await syncDirectory(this.#place(multihash).directory).catch(failUnlessMissing)
    return isRemoved === true
  }

  /** Yields the multihash of every file of a block. */
  async *list(): AsyncGenerator<MultihashDigest> {
    for (const directory of this.#listShards().map((shard) => join(this.#path, shard)))
      for (const name of await readdir(directory).catch((error) => (isMissing(error) ? [] : Promise.reject(error)))) {
        const multihash = decodeName(name)
        if (multihash !== undefined) yield multihash
        else if (UNFINISHED.test(name)) await rm(join(directory, name), { force: true })
      }
  }

  /** As `list`, in the order in which the files were written. Each pass over the directories finds the next ones. */
  async *listByAge(atOnce = SORTED_AT_ONCE): AsyncGenerator<MultihashDigest> {
    for (let after = ''; ;) {
      let next: string[] = []
      for await (const multihash of this.list()) {
        const stats = await stat(this.#place(multihash).file).catch(() => undefined)
        const key = `${String(Math.max(0, Math.floor(stats?.mtimeMs ?? 0))).padStart(16, '0')} ${base32upper.encode(multihash.bytes)}`
        if (key > after && next.push(key) === 2 * atOnce) next = next.sort().slice(0, atOnce)
      }
      next = next.sort().slice(0, atOnce)
      for (const key of next) yield decodeName(key.split(' ')[1] + EXTENSION)!
      if (next.length < atOnce) return
      after = next.at(-1)!
    }
  }

  async removeEmptyDirectories(): Promise<void> {
    for (const shard of this.#listShards()) await rmdir(join(this.#path, shard)).catch(() => undefined)
  }

  #listShards(): string[] {
    return readdirSync(this.#path)
      .filter((name) => SHARD.test(name))
      .sort()
  }

  async #ifThere<T>(multihash: MultihashDigest, call: (file: string) => Promise<T>): Promise<T | undefined> {
    const { file } = this.#place(multihash)
    try {
      return await call(file)
    } catch (cause) {
      if (isMissing(cause)) return undefined
      throw storageError(cause, file)
    }
  }

  #place(multihash: MultihashDigest): { directory: string; file: string } {
    const name = base32upper.encode(multihash.bytes)
    const directory = join(this.#path, name.slice(-2))
    return { directory, file: join(directory, `${name}${EXTENSION}`) }
  }
}

const failUnlessMissing = (cause: unknown): boolean => isMissing(cause) || syncFailed(cause)

function decodeName(name: string): MultihashDigest | undefined {
  if (!name.endsWith(EXTENSION)) return undefined
  try {
    return Digest.decode(base32upper.decode(name.slice(0, -EXTENSION.length)))
  } catch {
    return undefined
  }
}
