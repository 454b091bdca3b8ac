import { MAX_GROWTH } from '../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { noteChange } from '../../base/http/call-changes.ts'

interface BatchLimits {
  /** The most items and bytes of one command. */
  items: number
  bytes?: number
  /**
   * How long items wait for the commands that are under way, given the length of the last one. Without it, only one
   * command is under way at a time, so the cell applies the items in their order.
   */
  gatherMs?: (lastItems: number) => number
}

interface Entry<Item> {
  item: Item
  /** Upper bounds for its encoded size and for the keys that it adds to the state. */
  bytes?: number
  keys?: number
  /** An entry that is no longer wanted when its turn comes is left out, and its outcome is undefined. */
  isWanted?: () => boolean
}

type Waiting<Item, Outcome> = Entry<Item> & { settle(outcome: Outcome | Error | undefined): void }

/**
 * Lets concurrent changes share a command, because each command costs every member a sync and several messages. A lone
 * item waits only for the end of its turn of the event loop.
 */
export class Batcher<Item, Outcome> {
  readonly #submit: (items: Item[]) => Promise<ArrayLike<Outcome>>
  readonly #limits: BatchLimits
  readonly #queue: Waiting<Item, Outcome>[] = []
  #commands = 0
  #lastItems = 0
  #timer: NodeJS.Timeout | undefined
  waitingBytes = 0

  /** @param submit - proposes one command, and returns the outcomes of its items in their order */
  constructor(submit: (items: Item[]) => Promise<ArrayLike<Outcome>>, limits: BatchLimits) {
    this.#submit = submit
    this.#limits = limits
  }

  get waiting(): number {
    return this.#queue.length
  }

  /** Proposes an item for the current call. @returns undefined if it was left out. @throws what its command throws */
  async propose(entry: Entry<Item>): Promise<Outcome | undefined> {
    const outcome = await new Promise<Outcome | Error | undefined>((settle) => this.add({ ...entry, settle }))
    // The command was submitted outside this call.
    if (outcome instanceof Error ? codeOf(outcome) === 'E_OUTCOME_UNKNOWN' : outcome !== undefined) noteChange()
    if (outcome instanceof Error) throw outcome
    return outcome
  }

  /** `settle` is called as soon as the command has ended, before any later one is put together. */
  add(entry: Waiting<Item, Outcome>): void {
    const { items, bytes = Infinity, gatherMs } = this.#limits
    if (gatherMs !== undefined && this.waitingBytes + (entry.bytes ?? 0) > bytes) this.#flush()
    const waiting = this.#queue.push(entry)
    this.waitingBytes += entry.bytes ?? 0
    if (gatherMs !== undefined && waiting === items) this.#flush()
    else if (waiting === 1 && this.#commands === 0) setImmediate(this.#flush)
    else if (waiting === 1 && gatherMs !== undefined) this.#timer = setTimeout(this.#flush, gatherMs(this.#lastItems))
  }

  readonly #flush = (): void => {
    clearTimeout(this.#timer)
    while (this.#queue.length > 0 && (this.#commands === 0 || this.#limits.gatherMs !== undefined)) {
      const batch = this.#take()
      if (batch.length > 0) void this.#run(batch)
    }
  }

  async #run(batch: readonly Waiting<Item, Outcome>[]): Promise<void> {
    this.#commands += 1
    this.#lastItems = batch.length
    const outcomes = await this.#submit(batch.map(({ item }) => item)).catch((error: Error) => error)
    for (const [at, entry] of batch.entries()) entry.settle(outcomes instanceof Error ? outcomes : outcomes[at])
    if (--this.#commands === 0 && this.#queue.length > 0) setImmediate(this.#flush)
  }

  #take(): Waiting<Item, Outcome>[] {
    const { items, bytes: maxBytes = Infinity } = this.#limits
    const batch: Waiting<Item, Outcome>[] = []
    let [bytes, keys, taken] = [0, 0, 0]
    for (const entry of this.#queue) {
      if (entry.isWanted?.() !== false) {
        bytes += entry.bytes ?? 0
        keys += entry.keys ?? 0
        if (batch.length > 0 && (bytes > maxBytes || keys > MAX_GROWTH || batch.length === items)) break
        batch.push(entry)
      } else entry.settle(undefined)
      taken += 1
      this.waitingBytes -= entry.bytes ?? 0
    }
    this.#queue.splice(0, taken)
    return batch
  }
}
