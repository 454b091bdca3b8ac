import { hold, holdReads, type HeldBlock } from './index-transactions.ts'
import type { Ledger } from './ledger.ts'
import type { PinRecord } from './records.ts'

/** Counts all leaves of a pin that wait for the ledger in one step, which rewrites the pin's record and the totals once. */
export class LeafBatches {
  readonly #ledger: Ledger
  readonly #root: Uint8Array
  #open: { leaves: HeldBlock[]; written: Promise<PinRecord> } | undefined

  constructor(ledger: Ledger, root: Uint8Array) {
    this.#ledger = ledger
    this.#root = root
  }

  /** Resolves when the leaf is counted on disk. */
  hold(leaf: HeldBlock): Promise<PinRecord> {
    if (this.#open === undefined) {
      const leaves: HeldBlock[] = []
      const close = (): Uint8Array[] => {
        if (this.#open?.leaves === leaves) this.#open = undefined
        return holdReads(this.#root, leaves)
      }
      this.#open = { leaves, written: this.#ledger.run((tx) => hold(tx, this.#root, leaves, Infinity), close) }
    }
    this.#open.leaves.push(leaf)
    return this.#open.written
  }
}
