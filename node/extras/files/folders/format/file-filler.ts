/** Fills a new file from its start. The caller syncs it afterwards. */
import { closeSync, constants, openSync, statfsSync, writeSync } from 'node:fs'
import { hasDirectIo } from '../../../../base/system/direct-io.ts'

/** A smaller file is cheap to cache, and may well be read soon. */
const DIRECT_FROM_BYTES = 16 * 1_048_576
const RUN_BYTES = 2 * 1_048_576

function writeAll(fd: number, bytes: Uint8Array, position: number): void {
  for (let at = 0; at < bytes.length;) at += writeSync(fd, bytes, at, bytes.length - at, position + at)
}

/** A large file bypasses the page cache, which would cost fresh memory, and leave all the writing to the final sync. */
export class FileFiller {
  readonly #fd: number
  /** Opening this path gives the same file with other flags. It is absent if the file goes through the cache. */
  #directPath: string | undefined
  /** Gathers the bytes of a direct write. V8 maps a resizable buffer by itself, so it begins at a page. */
  readonly #run: Uint8Array | undefined
  #gathered = 0
  #position = 0

  constructor(fd: number, size: number) {
    this.#fd = fd
    const path = `/proc/self/fd/${fd}`
    try {
      if (size < DIRECT_FROM_BYTES || !hasDirectIo(statfsSync(path).type)) return
    } catch {
      // This system has no such paths.
      return
    }
    this.#directPath = path
    this.#run = new Uint8Array(new ArrayBuffer(RUN_BYTES, { maxByteLength: RUN_BYTES }))
  }

  append(bytes: Uint8Array): void {
    if (this.#run === undefined) return this.#writeCached(bytes)
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, (at += RUN_BYTES - this.#gathered))
      this.#run.set(part, this.#gathered)
      this.#gathered = (this.#gathered + part.length) % RUN_BYTES
      if (this.#gathered === 0 && !this.#writeDirect(this.#run)) this.#writeCached(this.#run)
    }
  }

  /** Writes the rest, which need not be whole pages. */
  end(): void {
    if (this.#run !== undefined) this.#writeCached(this.#run.subarray(0, this.#gathered))
  }

  #writeCached(bytes: Uint8Array): void {
    writeAll(this.#fd, bytes, this.#position)
    this.#position += bytes.length
  }

  /** @returns false if the system refuses direct I/O, or the file's mode forbids a second opening */
  #writeDirect(run: Uint8Array): boolean {
    if (this.#directPath === undefined) return false
    let fd: number | undefined
    try {
      // A job is not told when it is given up, so it keeps no descriptor between its steps.
      fd = openSync(this.#directPath, constants.O_WRONLY | constants.O_DIRECT)
      writeAll(fd, run, this.#position)
      this.#position += run.length
      return true
    } catch (error) {
      if (fd !== undefined && (error as NodeJS.ErrnoException).code !== 'EINVAL') throw error
      this.#directPath = undefined
      return false
    } finally {
      if (fd !== undefined) closeSync(fd)
    }
  }
}
