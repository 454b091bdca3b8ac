import type { PeerId } from '@libp2p/interface'
import { BoundedMap } from '../shared/bounded.ts'
import { MAX_SEARCHES, SEARCH_WIDTH } from './constants.ts'
import { keyOf } from '../shared/key-of.ts'
import { shuffled } from '../shared/shuffled.ts'

/**
 * Chooses the validators to ask for a block: a few at a time in random order, each once before any is asked again. A
 * quorum has voted for the block, so some honest validator has it.
 */
export class BlockSearch {
  readonly #validators: () => readonly PeerId[]
  /** The validators that were not asked yet, by the block's value. */
  readonly #left = new BoundedMap<string, PeerId[]>(MAX_SEARCHES)

  constructor(validators: () => readonly PeerId[]) {
    this.#validators = validators
  }

  next(value: Uint8Array): PeerId[] {
    const key = keyOf(value)
    const known = this.#left.get(key) ?? []
    const left = known.length === 0 ? shuffled(this.#validators()) : known
    this.#left.renew(key, left)
    return left.splice(0, SEARCH_WIDTH)
  }

  found(value: Uint8Array): void {
    this.#left.delete(keyOf(value))
  }
}
