/** Fills a new file from its start. The caller syncs it afterwards. */
import { closeSync, constants, openSync, statfsSync, write, writeSync } from 'node:fs'
import { promisify } from 'node:util'
import { hasDirectIo } from '../../../../base/system/direct-io.ts'

/** A smaller file is cheap to cache, and may well be read soon. */
const DIRECT_FROM_BYTES = 16 * 1_048_576
const RUN_BYTES = 2 * 1_048_576

function writeAll(fd: number, bytes: Uint8Array, position: number): void {
  for (let at = 0; at < bytes.length;) at += writeSync(fd, bytes, at, bytes.length - at, position + at)
}

/** V8 maps a resizable buffer by itself, so it begins at a page. */
const newRun = (): Uint8Array => new Uint8Array(new ArrayBuffer(RUN_BYTES, { maxByteLength: RUN_BYTES }))

/**
 * A large file bypasses the page cache, which would cost fresh memory, and leave all the writing to the final sync. One run is
 * gathered while the disk takes the one before it. The caller awaits each call before the next.
 */
export class FileFiller {
  readonly #fd: number
  /** Opening this path gives the same file with other flags. It is absent if the file goes through the cache. */
  #directPath: string | undefined
  /** The first buffer gathers the bytes of a direct write, and the second one is being written. */
  readonly #runs: Uint8Array[] = []
  /** Tells how many bytes of the second buffer the disk has taken. */
  #writing: Promise<number> | undefined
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
    this.#runs.push(newRun(), newRun())
  }

  async append(bytes: Uint8Array): Promise<void> {
    if (this.#runs.length === 0) return this.#writeCached(bytes)
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, (at += RUN_BYTES - this.#gathered))
      this.#runs[0]!.set(part, this.#gathered)
      this.#gathered = (this.#gathered + part.length) % RUN_BYTES
      if (this.#gathered > 0) continue
      await this.#endRun()
      this.#runs.reverse()
      // A failure is thrown when the next run is due.
      ;(this.#writing = this.#writeDirect(this.#runs[1]!)).catch(() => undefined)
    }
  }

  /** Writes the rest, which need not be whole pages. */
  async end(): Promise<void> {
    await this.#endRun()
    if (this.#runs.length > 0) this.#writeCached(this.#runs[0]!.subarray(0, this.#gathered))
  }

  /** What a direct write has left goes through the cache, which also tells why the write was short. */
  async #endRun(): Promise<void> {
    if (this.#writing === undefined) return
    const written = await this.#writing
    this.#position += written
    this.#writeCached(this.#runs[1]!.subarray(written))
    this.#writing = undefined
  }

  #writeCached(bytes: Uint8Array): void {
    writeAll(this.#fd, bytes, this.#position)
    this.#position += bytes.length
  }

  /** @returns the bytes written, which are none if the system refuses direct I/O, or the file's mode forbids a second opening */
  async #writeDirect(run: Uint8Array): Promise<number> {
    if (this.#directPath === undefined) return 0
    let fd: number | undefined
    try {
      // A job is not told when it is given up, so a write that outlasts its step has a descriptor of its own.
      fd = openSync(this.#directPath, constants.O_WRONLY | constants.O_DIRECT)
      return (await promisify(write)(fd, run, 0, run.length, this.#position)).bytesWritten
    } catch (error) {
      if (fd !== undefined && (error as NodeJS.ErrnoException).code !== 'EINVAL') throw error
      this.#directPath = undefined
      return 0
    } finally {
      if (fd !== undefined) closeSync(fd)
    }
  }
}
