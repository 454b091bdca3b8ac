import { codeOf } from '../../../../protocols/shared/errors.ts'
import { hasDirectIo, type DiskWork } from '../../../base/system/direct-io.ts'

/** A smaller call would wait longer for the disk than the cache costs it. */
const DIRECT_FROM_BYTES = 262_144
/** Blocks form a stream once this many bytes have passed without such a pause. */
const STREAM = { bytes: 8 * 1_048_576, pauseMs: 1000 }
/** A disk is slow if it stays below this speed over so many direct calls. It is tried again after a while. */
const SPEED = { calls: 32, bytesPerMs: 100_000, retryMs: 60_000 }
/** On a disk above this speed, filling the cache costs as much as so many direct reads lose, so it waits for those. */
const FAST = { bytesPerMs: 500_000, reads: 3 }
/** The blocks that were read last, about as many as a page cache can hold. */
const MAX_KNOWN_BLOCKS = 8192

interface Access {
  kind: 'read' | 'write'
  /** The blocks that the call moves. */
  names: readonly string[]
  bytes: number
}

/**
 * Decides which blocks bypass the page cache. Each block is synced anyway, so for a stream the cache only costs fresh
 * memory and a second pass. The cache wins for single blocks, for blocks that are read again, and on a slow disk.
 */
export class PageCache {
  readonly #now: () => number
  /** Counts the direct reads of each block, and is infinite for a cached one. The oldest comes first. */
  readonly #known = new Map<string, number>()
  #directReads = 1
  #directFromMs = Infinity
  #stream = { bytes: 0, atMs: -Infinity }
  #readWork: () => DiskWork | undefined = () => undefined
  #measuring: { calls: number; before: DiskWork | undefined } | undefined

  constructor(now: () => number = () => performance.now()) {
    this.#now = now
  }

  /** @param type - of the file system, from `statfs` */
  open(type: number, readWork: () => DiskWork | undefined): void {
    this.#readWork = readWork
    this.#directFromMs = hasDirectIo(type) ? -Infinity : Infinity
  }

  /** Runs a call on a file in the chosen way, and again with the cache if the file system refuses direct I/O. */
  async access<T>(access: Access, call: (isDirect: boolean) => Promise<T>): Promise<T> {
    if (!this.#isBypassed(access)) return call(false)
    this.#measure()
    try {
      return await call(true)
    } catch (error) {
      if (codeOf(error) !== 'EINVAL') throw error
      this.#directFromMs = Infinity
      return call(false)
    }
  }

  #isBypassed({ kind, names, bytes }: Access): boolean {
    if (this.#directFromMs === Infinity || bytes < DIRECT_FROM_BYTES) return false
    const atMs = this.#now()
    this.#stream = { bytes: bytes + (atMs - this.#stream.atMs < STREAM.pauseMs ? this.#stream.bytes : 0), atMs }
    if (this.#stream.bytes === bytes) this.#measuring = undefined
    const reads = Math.max(...names.map((name) => this.#known.get(name) ?? 0))
    const isDirect = reads < this.#directReads && this.#stream.bytes > STREAM.bytes && atMs >= this.#directFromMs
    for (const name of names) {
      this.#known.delete(name)
      if (kind === 'read' || !isDirect) this.#known.set(name, isDirect ? reads + 1 : Infinity)
    }
    while (this.#known.size > MAX_KNOWN_BLOCKS) this.#known.delete(this.#known.keys().next().value!)
    return isDirect
  }

  /** The kernel's counters tell a slow disk from a busy processor, which the duration of a call would not. */
  #measure(): void {
    this.#measuring ??= { calls: 0, before: this.#readWork() }
    if (++this.#measuring.calls <= SPEED.calls) return
    const [{ before }, now] = [this.#measuring, this.#readWork()]
    this.#measuring = undefined
    if (!before || !now) return
    const [bytes, busyMs] = [now.bytes - before.bytes, now.busyMs - before.busyMs]
    if (bytes < SPEED.bytesPerMs * busyMs) this.#directFromMs = this.#now() + SPEED.retryMs
    this.#directReads = bytes > FAST.bytesPerMs * busyMs ? FAST.reads : 1
  }
}
