import { codeOf } from '../../../../protocols/shared/errors.ts'
import { hasDirectIo } from '../../../base/system/direct-io.ts'

/** A smaller file would wait longer for the disk than the cache costs it. */
const DIRECT_FROM_BYTES = 262_144
/** Blocks form a stream once this many bytes have passed without such a pause. */
const STREAM = { bytes: 8 * 1_048_576, pauseMs: 1000 }
/** A disk is slow unless a quarter of so many direct calls reach this speed. It is tried again after a while. */
const SPEED = { calls: 64, bytesPerMs: 200_000, retryMs: 60_000 }
/** The files that were read last, about as many as a page cache can hold. */
const MAX_KNOWN_FILES = 8192

interface Access {
  kind: 'read' | 'write'
  name: string
  bytes: number
}

/**
 * Decides which blocks bypass the page cache. Each block is synced anyway, so for a stream the cache only costs fresh
 * memory and a second pass. The cache wins for single blocks, for blocks that are read again, and on a slow disk.
 */
export class PageCache {
  readonly #now: () => number
  /** The oldest comes first. */
  readonly #known = new Set<string>()
  #directFromMs = Infinity
  #stream = { bytes: 0, atMs: -Infinity }
  #speed = { calls: 0, fastCalls: 0 }
  #runningBytes = 0

  constructor(now: () => number = () => performance.now()) {
    this.#now = now
  }

  /** @param type - of the file system, from `statfs` */
  open(type: number): void {
    this.#directFromMs = hasDirectIo(type) ? -Infinity : Infinity
  }

  /** Runs a call on a file in the chosen way, and again with the cache if the file system refuses direct I/O. */
  async access<T>(access: Access, call: (isDirect: boolean) => Promise<T>): Promise<T> {
    if (!this.#isBypassed(access)) return call(false)
    // The call also waits for those that are under way.
    const [beganMs, aheadBytes] = [this.#now(), (this.#runningBytes += access.bytes)]
    try {
      const result = await call(true)
      this.#noteSpeed(aheadBytes / (this.#now() - beganMs))
      return result
    } catch (error) {
      if (codeOf(error) !== 'EINVAL') throw error
      this.#directFromMs = Infinity
      return await call(false)
    } finally {
      this.#runningBytes -= access.bytes
    }
  }

  #isBypassed({ kind, name, bytes }: Access): boolean {
    if (this.#directFromMs === Infinity || bytes < DIRECT_FROM_BYTES) return false
    const atMs = this.#now()
    this.#stream = { bytes: bytes + (atMs - this.#stream.atMs < STREAM.pauseMs ? this.#stream.bytes : 0), atMs }
    const isKnown = this.#known.delete(name)
    const isDirect = !isKnown && this.#stream.bytes > STREAM.bytes && atMs >= this.#directFromMs
    // A block that was written directly is not cached, and its first read is no repetition.
    if (kind === 'read' || !isDirect) this.#known.add(name)
    if (this.#known.size > MAX_KNOWN_FILES) this.#known.delete(this.#known.values().next().value!)
    return isDirect
  }

  #noteSpeed(bytesPerMs: number): void {
    if (bytesPerMs >= SPEED.bytesPerMs) this.#speed.fastCalls += 1
    if (++this.#speed.calls < SPEED.calls) return
    if (this.#speed.fastCalls < SPEED.calls / 4)
      this.#directFromMs = Math.max(this.#directFromMs, this.#now() + SPEED.retryMs)
    this.#speed = { calls: 0, fastCalls: 0 }
  }
}
