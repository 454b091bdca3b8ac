import { rm, stat, statfs } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ensureDataDirectory } from '../../../base/storage/files.ts'
import { isMissing, storageError } from '../../../base/storage/storage-error.ts'
import { readDiskWork } from '../../../base/system/direct-io.ts'
import { measureDisk } from '../../../base/system/disk-space.ts'
import { INDEX_DIRECTORY } from './block-index.ts'
import { PageCache } from './page-cache.ts'
import { markIfEmpty } from './records-mark.ts'

const CONFIG_KEY = 'content.path'
/** Earlier releases wrote the file of a block here first. */
const UNFINISHED = 'unfinished'

/** The directory of the block store, and the disk below it. */
export class StoreDirectory {
  readonly cache = new PageCache()
  readonly #path: string
  #device: number | undefined

  constructor(path: string) {
    this.#path = path
  }

  /** @throws {CodedError} E_DISK_FULL, E_STORAGE_* */
  async open(): Promise<void> {
    await ensureDataDirectory(this.#path, CONFIG_KEY)
    try {
      const device = (this.#device = (await stat(this.#path)).dev)
      this.cache.open((await statfs(this.#path)).type, () => readDiskWork(device))
      await markIfEmpty(this.#path)
      await rm(join(this.#path, UNFINISHED), { recursive: true, force: true })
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

  /** Whether the store was deleted with its index. A drive that was unmounted does not count. */
  async isWiped(): Promise<boolean> {
    if (!(await isGone(join(this.#path, INDEX_DIRECTORY)))) return false
    const place = await stat(this.#path).catch(() => stat(dirname(this.#path)).catch(() => undefined))
    return place?.dev === this.#device
  }
}

export function isGone(path: string): Promise<boolean> {
  return stat(path).then(() => false, isMissing)
}
