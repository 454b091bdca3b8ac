import { CodedError } from '../shared/errors.ts'
import { keyOf } from '../shared/key-of.ts'
import type { Request } from './codec.ts'
import { IDLE_MS, MAX_WANTS } from './constants.ts'

/** The unanswered wants of one client. Each want gets exactly one answer, even a cancelled one. */
export class WantQueue {
  readonly #wants = new Map<string, Uint8Array>()
  #cancelled: Uint8Array[] = []
  #answering = 0
  #ended = false
  #wake: (() => void) | undefined

  /** @throws {CodedError} E_BLOCKS_LIMIT, E_BLOCKS_PROTOCOL for a duplicate want */
  add({ cids, cancel }: Extract<Request, { type: 'want' }>): void {
    for (const cid of cids) {
      if (this.#wants.has(keyOf(cid)))
        throw new CodedError('E_BLOCKS_PROTOCOL', 'the peer requested the same block twice at once')
      this.#wants.set(keyOf(cid), cid)
    }
    // A want whose answer is already being sent gets no second answer.
    for (const cid of cancel) if (this.#wants.delete(keyOf(cid))) this.#cancelled.push(cid)
    const outstanding = this.#wants.size + this.#cancelled.length + this.#answering
    if (outstanding > MAX_WANTS)
      throw new CodedError(
        'E_BLOCKS_LIMIT',
        `the peer has requested ${outstanding} blocks at once, which is over the limit`,
      )
    this.#wake?.()
  }

  end(): void {
    this.#ended = true
    this.#wake?.()
  }

  /** Waits until something is to be answered. @returns false when nothing more will come, or nothing came for long */
  async some(): Promise<boolean> {
    while (this.#wants.size === 0 && this.#cancelled.length === 0 && !this.#ended) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const idle = setTimeout(() => this.end(), 2 * IDLE_MS)
      this.#wake = resolve
      await promise
      clearTimeout(idle)
    }
    return !this.#ended
  }

  next(): Uint8Array | undefined {
    return this.#wants.values().next().value
  }

  /** Returns the first wants, in their order. */
  peek(count: number): Uint8Array[] {
    return [...this.#wants.values()].slice(0, count)
  }

  /** @returns false if the want was cancelled; otherwise it counts towards the limit until `answered` */
  take(cid: Uint8Array): boolean {
    const isWanted = this.#wants.delete(keyOf(cid))
    if (isWanted) this.#answering++
    return isWanted
  }

  /** Returns the wants that were cancelled since the last call. They count towards the limit until `answered`. */
  takeCancelled(): Uint8Array[] {
    const cancelled = this.#cancelled
    this.#cancelled = []
    this.#answering += cancelled.length
    return cancelled
  }

  answered(count: number): void {
    this.#answering -= count
  }
}
