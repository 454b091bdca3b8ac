import type { CID } from 'multiformats/cid'
import type { OnStored } from '../dag.ts'

type StoreRun = (cids: readonly CID[], onStored: OnStored) => Promise<unknown>
type Run = Map<CID, PromiseWithResolvers<number | undefined>>

/** Gathers the leaves that a walk needs in one turn of the event loop into runs, each of which is fetched as one unit. */
export class LeafRuns {
  readonly #store: StoreRun
  readonly #maxLength: () => number
  #open: Run | undefined

  constructor(store: StoreRun, maxLength: () => number) {
    this.#store = store
    this.#maxLength = maxLength
  }

  /** @returns the size of the leaf once it is durable, or undefined if its run has left it out */
  store(cid: CID): Promise<number | undefined> {
    if (this.#open === undefined || this.#open.size >= this.#maxLength()) {
      const run: Run = (this.#open = new Map())
      setImmediate(() => void this.#fetch(run))
    }
    return this.#open.getOrInsertComputed(cid, () => Promise.withResolvers()).promise
  }

  async #fetch(run: Run): Promise<void> {
    if (this.#open === run) this.#open = undefined
    try {
      await this.#store([...run.keys()], (cid, bytes) => run.get(cid)!.resolve(bytes))
      for (const leaf of run.values()) leaf.resolve(undefined)
    } catch (error) {
      for (const leaf of run.values()) leaf.reject(error)
    }
  }
}
