import { closeSync, constants, openSync } from 'node:fs'
import { isPooled, PAGE_BYTES } from '../../base/host/block-buffers.ts'
import { inPool, type WritePart } from './write-file.ts'

/** The speed of a way is judged after so many bytes. */
const SAMPLE_BYTES = 8 * 1_048_576
/** A cache that takes bytes faster than this is left alone, because the file's next reader gains from it. */
const FAST_BYTES_PER_MS = 700_000

type Way = 'cached' | 'direct'

/**
 * Writes a new file through the page cache, or past it if that proves quicker. Fresh memory is slower than the disk in
 * a virtual machine that returns its free pages to the host.
 */
export class QuickerWrites implements Disposable {
  readonly #path: string
  readonly #now: () => number
  readonly #bytesPerMs: Record<Way, number>
  #way: Way = 'cached'
  #sample = { bytes: 0, ms: 0 }
  #direct: number | undefined

  constructor(path: string, mayBypass: boolean, now = (): number => performance.now()) {
    this.#path = path
    this.#now = now
    this.#bytesPerMs = { cached: Infinity, direct: mayBypass ? Infinity : 0 }
  }

  get way(): Way {
    return this.#way
  }

  readonly write: WritePart = async (fd, bytes, position) => {
    const isAligned = isPooled(bytes) && [bytes.byteOffset, bytes.length, position].every((at) => at % PAGE_BYTES === 0)
    if (!isAligned) return inPool(fd, bytes, position)
    const beganMs = this.#now()
    const count =
      (this.#way === 'direct' ? await this.#bypass(bytes, position) : undefined) ?? (await inPool(fd, bytes, position))
    this.#judge(count, this.#now() - beganMs)
    return count
  };

  [Symbol.dispose](): void {
    if (this.#direct !== undefined) closeSync(this.#direct)
  }

  /** @returns undefined after a failure, which the write through the cache then avoids or explains */
  async #bypass(bytes: Uint8Array, position: number): Promise<number | undefined> {
    try {
      this.#direct ??= openSync(this.#path, constants.O_WRONLY | constants.O_DIRECT | constants.O_NOFOLLOW)
      return await inPool(this.#direct, bytes, position)
    } catch {
      this.#bytesPerMs.direct = 0
      return void (this.#way = 'cached')
    }
  }

  #judge(bytes: number, ms: number): void {
    this.#sample = { bytes: this.#sample.bytes + bytes, ms: this.#sample.ms + ms }
    if (this.#sample.bytes < SAMPLE_BYTES) return
    this.#bytesPerMs[this.#way] = this.#sample.bytes / this.#sample.ms
    this.#sample = { bytes: 0, ms: 0 }
    const { cached, direct } = this.#bytesPerMs
    this.#way = cached < FAST_BYTES_PER_MS && direct > cached ? 'direct' : 'cached'
  }
}
