import type { Pending } from './ports.ts'

const WINDOW_MS = 20_000
const SAMPLE_MS = 1000
/** Less than this says nothing about the line, unless it is a thousandth of what is left. */
const TELLING_BYTES = 65_536

/** Counts what a plan has yet to transfer, and estimates the rate from the last 20 seconds. */
export class Progress<File extends object> {
  readonly #left = new Map<File, number>()
  readonly #now: () => number
  readonly #samples: { atMs: number; movedBytes: number }[]
  #leftBytes = 0
  #movedBytes = 0
  /** Returns what a running commit has sent so far. */
  #sending: (() => number) | undefined

  constructor(files: Iterable<[File, number]>, now = () => performance.now()) {
    for (const [file, bytes] of files) {
      this.#left.set(file, bytes)
      this.#leftBytes += bytes
    }
    this.#now = now
    this.#samples = [{ atMs: now(), movedBytes: 0 }]
  }

  advance(file: File, bytes: number): void {
    const left = this.#left.get(file)
    if (left === undefined) return
    const moved = Math.min(left, bytes)
    this.#left.set(file, left - moved)
    this.#leftBytes -= moved
    this.#movedBytes += moved
    this.#sample(this.#movedBytes)
  }

  /** The rest of the file was reused or skipped, so it does not count towards the rate. */
  end(file: File): void {
    this.#leftBytes -= this.#left.get(file) ?? 0
    this.#left.delete(file)
  }

  /** Follows a commit, during which the home cell fetches these files. @param sentBytes - counts all that the node sends */
  async during<T>(files: readonly File[], sentBytes: () => number, commit: () => Promise<T>): Promise<T> {
    const [before, most] = [sentBytes(), files.reduce((sum, file) => sum + (this.#left.get(file) ?? 0), 0)]
    const sending = (this.#sending = () => Math.min(most, sentBytes() - before))
    try {
      return await commit()
    } finally {
      this.#movedBytes += sending()
      this.#sending = undefined
      this.#sample(this.#movedBytes)
    }
  }

  read(): Pending {
    const sent = this.#sending?.() ?? 0
    const [movedBytes, bytes] = [this.#movedBytes + sent, Math.max(0, this.#leftBytes - sent)]
    this.#sample(movedBytes)
    const [first] = this.#samples
    const elapsedMs = this.#now() - first!.atMs
    const recentBytes = movedBytes - first!.movedBytes
    const bytesPerSecond = Math.round((recentBytes * 1000) / elapsedMs)
    const isTelling = elapsedMs >= SAMPLE_MS && recentBytes >= Math.min(TELLING_BYTES, bytes / 1000)
    const isKnown = isTelling && bytesPerSecond > 0 && this.#left.size > 0
    return {
      files: this.#left.size,
      bytes,
      ...(isKnown && { bytesPerSecond, secondsLeft: Math.ceil(bytes / bytesPerSecond) }),
    }
  }

  #sample(movedBytes: number): void {
    const atMs = this.#now()
    if (atMs - this.#samples.at(-1)!.atMs < SAMPLE_MS) return
    this.#samples.push({ atMs, movedBytes })
    while (atMs - this.#samples[1]!.atMs >= WINDOW_MS) this.#samples.shift()
  }
}
