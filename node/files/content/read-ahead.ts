// All readers of a process share one budget for the blocks that they have fetched ahead of their consumers.
import { MAX_BLOCK_BYTES, MAX_READ_AHEAD_BLOCKS, MIN_READ_AHEAD_BLOCKS, READ_AHEAD_BYTES } from './constants.ts'

const BUDGET_BYTES = 64 * 1_048_576
/** A reader gives up what it has fetched ahead once its consumer has paused for this long, and sooner if others need room. */
const PAUSED_MS = { usually: 5000, whenShort: 250 }
const SWEEP_MS = 100

const readers = new Set<ReadAhead>()
let heldBytes = 0
let sweptAtMs = 0

/** Decides how many blocks one reader may fetch ahead: many small ones, few large ones, and fewer beside other readers. */
export class ReadAhead {
  readonly #drop: () => void
  #averageBytes = MAX_BLOCK_BYTES / 2
  #heldBytes = 0
  #pausedAtMs = Infinity
  /** After a drop, only a consumer that keeps up earns blocks again, or a slow one would fetch each block many times. */
  #earnedBlocks = Infinity

  /** @param drop - forgets all blocks that were fetched ahead, so that they are fetched again when they are due */
  constructor(drop: () => void) {
    this.#drop = drop
    readers.add(this)
  }

  get blocks(): number {
    ReadAhead.#sweep()
    // One block always overlaps with the consumer, unless the budget is spent.
    if (heldBytes >= BUDGET_BYTES) return 0
    const alone = Math.min(
      Math.max(READ_AHEAD_BYTES / this.#averageBytes, MIN_READ_AHEAD_BLOCKS),
      MAX_READ_AHEAD_BLOCKS,
    )
    const share = Math.max(1, Math.floor(Math.min(alone, BUDGET_BYTES / readers.size / this.#averageBytes)))
    return Math.min(share, this.#earnedBlocks)
  }

  /** Counts a block that has arrived and waits for its turn. */
  hold({ length }: Uint8Array): void {
    this.#heldBytes += length
    heldBytes += length
  }

  /** Call this with each block whose turn has come. */
  take({ length }: Uint8Array): void {
    this.#heldBytes -= length
    heldBytes -= length
    this.#averageBytes += (length - this.#averageBytes) / 8
  }

  pause(): void {
    this.#pausedAtMs = performance.now()
  }

  resume(): void {
    if (performance.now() - this.#pausedAtMs < PAUSED_MS.whenShort) this.#earnedBlocks++
    this.#pausedAtMs = Infinity
    readers.add(this)
  }

  release(): void {
    this.#drop()
    readers.delete(this)
    heldBytes -= this.#heldBytes
    this.#heldBytes = 0
    this.#earnedBlocks = 0
  }

  static #sweep(): void {
    const nowMs = performance.now()
    if (Math.abs(nowMs - sweptAtMs) < SWEEP_MS) return
    sweptAtMs = nowMs
    const isShort = heldBytes > BUDGET_BYTES / 2 || readers.size * READ_AHEAD_BYTES > BUDGET_BYTES
    for (const reader of readers)
      if (nowMs - reader.#pausedAtMs > PAUSED_MS[isShort ? 'whenShort' : 'usually']) reader.release()
  }
}
