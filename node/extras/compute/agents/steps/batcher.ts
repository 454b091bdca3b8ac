import { setImmediate as nextTurn } from 'node:timers/promises'
import { MAX_GROWTH } from '../../../../../consensus/cell-state/index.ts'
import { MAX_BATCH, MAX_BATCH_BYTES } from '../limits.ts'

export interface Entry<Item> {
  item: Item
  /** Upper bounds for its encoded size and for the keys that it adds to the state. */
  bytes: number
  keys: number
  /** An entry that is no longer wanted when its turn comes is left out, and its verdict is undefined. */
  isWanted(): boolean
  /** This is called before the next command is put together. */
  settle(verdict: string | Error | undefined): void
}

/** Proposes items in order, with one command in flight. Items that arrive meanwhile share the next command. */
export class Batcher<Item> {
  readonly #submit: (items: Item[]) => Promise<string>
  readonly #queue: Entry<Item>[] = []
  #isRunning = false
  waitingBytes = 0

  /** @param submit - returns one letter for each item */
  constructor(submit: (items: Item[]) => Promise<string>) {
    this.#submit = submit
  }

  get waiting(): number {
    return this.#queue.length
  }

  add(entry: Entry<Item>): void {
    this.#queue.push(entry)
    this.waitingBytes += entry.bytes
    if (!this.#isRunning) void this.#run()
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    while (this.#queue.length > 0) {
      await nextTurn()
      const batch = this.#take()
      if (batch.length === 0) continue
      const verdicts = await this.#submit(batch.map(({ item }) => item)).catch((error: Error) => error)
      for (const [at, entry] of batch.entries()) entry.settle(typeof verdicts === 'string' ? verdicts[at] : verdicts)
    }
    this.#isRunning = false
  }

  #take(): Entry<Item>[] {
    const batch: Entry<Item>[] = []
    let [bytes, keys, taken] = [0, 0, 0]
    for (const entry of this.#queue) {
      if (entry.isWanted()) {
        bytes += entry.bytes
        keys += entry.keys
        if (batch.length > 0 && (bytes > MAX_BATCH_BYTES || keys > MAX_GROWTH || batch.length === MAX_BATCH)) break
        batch.push(entry)
      } else entry.settle(undefined)
      taken += 1
      this.waitingBytes -= entry.bytes
    }
    this.#queue.splice(0, taken)
    return batch
  }
}

/** A read that hangs for lack of a quorum delays the next one only this long. */
const MAX_HOLD_MS = 100

/**
 * Lets concurrent callers share a read barrier. Each caller gets one that began after its call. A barrier costs a round
 * of Raft messages, so those who call while one is under way wait for it to end, and share the next.
 */
export function sharedBarrier(read: () => Promise<void>): () => Promise<void> {
  let next: Promise<void> | undefined
  let idle: Promise<unknown> = Promise.resolve()
  const begin = async (): Promise<void> => {
    await idle
    await nextTurn()
    next = undefined
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, MAX_HOLD_MS)
    idle = promise
    try {
      await read()
    } finally {
      clearTimeout(timer)
      resolve()
    }
  }
  return () => (next ??= begin())
}
