import type { CID } from 'multiformats/cid'
import type { StoredRun } from '../dag.ts'

/** Gathers the leaves that a walk needs in one turn of the event loop into runs, each of which is fetched as one unit. */
export class LeafRuns {
  readonly #store: (cids: readonly CID[]) => Promise<StoredRun>
  readonly #maxLength: () => number
  #open: { cids: CID[]; stored: Promise<StoredRun> } | undefined

  constructor(store: (cids: readonly CID[]) => Promise<StoredRun>, maxLength: () => number) {
    this.#store = store
    this.#maxLength = maxLength
  }

  /** @returns the size of the leaf once it is durable, or undefined if its run has left it out */
  async store(cid: CID): Promise<number | undefined> {
    if (this.#open === undefined || this.#open.cids.length >= this.#maxLength()) {
      const cids: CID[] = []
      const stored = new Promise<StoredRun>((resolve) =>
        setImmediate(() => {
          if (this.#open?.cids === cids) this.#open = undefined
          resolve(this.#store(cids))
        }),
      )
      this.#open = { cids, stored }
    }
    this.#open.cids.push(cid)
    return (await this.#open.stored).get(cid)
  }
}
