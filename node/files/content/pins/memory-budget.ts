import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { PIN_ROOM_BYTES, PIN_ROOM_STALL_MS } from './constants.ts'

/** One block's reservation in the budget. */
export interface Place {
  /** Corrects the reservation to the block's real size, without waiting. */
  resize(bytes: number): void
  release(): void
}

export interface MemoryBudgetInit {
  bytes: number
  /** A reservation stops counting after this time, so that a block that never arrives does not block others. */
  stallMs: number
}

/** The memory budget for blocks in flight, shared by all pins. Callers queue in order when it is full. */
export class MemoryBudget {
  readonly #stallMs: number
  readonly #room: Semaphore

  constructor({ bytes = PIN_ROOM_BYTES, stallMs = PIN_ROOM_STALL_MS }: Partial<MemoryBudgetInit> = {}) {
    // A block may overdraw the budget, because its size is only a guess.
    this.#room = new Semaphore((_, used) => used < bytes)
    this.#stallMs = stallMs
  }

  /** @param likely - as many bytes as the block is likely to have */
  async take(likely: number, signal: AbortSignal): Promise<Place> {
    await this.#room.take(signal, likely)
    let bytes = likely
    const set = (now: number): void => {
      this.#room.give(bytes - now)
      bytes = now
    }
    const stalled = setTimeout(() => set(0), this.#stallMs).unref()
    const resize = (now: number): void => {
      clearTimeout(stalled)
      set(now)
    }
    return { resize, release: () => resize(0) }
  }
}
