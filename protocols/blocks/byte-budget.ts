import { CodedError } from '../shared/errors.ts'
import { Semaphore, Semaphores } from '../shared/semaphore.ts'

/** Limits the bytes held in memory for each peer and for all peers. A peer that is over its share delays only itself. */
export class ByteBudget {
  readonly #all: Semaphore
  readonly #peers: Semaphores

  constructor(total: number, perPeer: number) {
    this.#all = new Semaphore(total)
    this.#peers = new Semaphores(perPeer)
  }

  get usedBytes(): number {
    return this.#all.used
  }

  /** @returns a function that releases the bytes; call it once */
  async reserve(peer: string, bytes: number, signal: AbortSignal): Promise<() => void> {
    let releaseShare = (): void => {}
    try {
      releaseShare = await this.#peers.take(peer, signal, bytes)
      await this.#all.take(signal, bytes)
    } catch (cause) {
      releaseShare()
      throw new CodedError('E_ABORTED', 'cancelled', { cause })
    }
    return () => {
      this.#all.give(bytes)
      releaseShare()
    }
  }
}
