import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Change } from './block-index.ts'
import type { OpenPack, PackKind } from './open-pack.ts'

/** What a writer needs of the index. */
export interface PackLedger {
  /** Makes a pack, of which the index on the disk knows before its first block, so that a start misses it if it has gone. */
  create(kind: PackKind): Promise<OpenPack>
  /** Writes the rows that wait in memory, if that is due before further blocks. */
  catchUp(): Promise<void> | undefined
  /** Makes the rows of the blocks up to `end` visible. */
  accept(open: OpenPack, end: number, placed: readonly Change[], onAccepted: (at: number) => void): Promise<void>
  seal(open: OpenPack): Promise<void>
}

interface Put extends PromiseWithResolvers<void> {
  change: Change
  onAccepted: (() => void) | undefined
}

/**
 * Appends the blocks of one kind to packs. All that wait share a write. A block gets its row after its sync, unless it is
 * deferred, and the blocks of a pack get their rows in order. Large blocks are written while earlier ones are synced.
 */
export class PackWriter {
  readonly #kind: PackKind
  readonly #ledger: PackLedger
  readonly #turn = new Semaphore(1)
  readonly #puts: Put[] = []
  #open: OpenPack | undefined
  /** A stream of large blocks would otherwise wait for the syncs that a new pack needs. */
  #next: Promise<OpenPack | undefined> | undefined

  constructor(kind: PackKind, ledger: PackLedger) {
    this.#kind = kind
    this.#ledger = ledger
  }

  put(change: Change, onAccepted?: () => void): Promise<void> {
    const put = { change, onAccepted, ...Promise.withResolvers<void>() }
    if (this.#puts.push(put) === 1) void this.#turn.run(() => this.#appendAll(this.#puts.splice(0)))
    return put.promise
  }

  /** Resolves when this writer is making no pack. */
  async idle(): Promise<void> {
    await this.#turn.settled()
    await this.#next
  }

  async #appendAll(puts: Put[]): Promise<void> {
    try {
      while (puts.length > 0) {
        if (this.#open === undefined || !isUsable(this.#open)) await this.#replace()
        await this.#ledger.catchUp()
        // A collection may seal a pack at any moment, so the write follows this test at once.
        if (this.#open!.sealed === undefined) await this.#append(this.#open!, puts)
      }
    } catch (error) {
      for (const put of puts) put.reject(error)
    }
  }

  /** Takes from the list those puts that fit into the pack. */
  async #append(open: OpenPack, puts: Put[]): Promise<void> {
    const [earlier, ended] = [open.settled, Promise.withResolvers<unknown>()]
    open.settled = ended.promise.then(() => earlier)
    try {
      const placed = await open.write(puts.map(({ change }) => change))
      const accepted = this.#accept(open, earlier, placed, puts.splice(0, placed.length))
      ended.resolve(accepted)
      if (this.#kind === 'small') await accepted
      else if (open.share >= 1 / 2) this.#next ??= this.#ledger.create(this.#kind).catch(() => undefined)
    } finally {
      ended.resolve(undefined)
    }
  }

  async #accept(open: OpenPack, earlier: Promise<unknown>, placed: Change[], puts: Put[]): Promise<void> {
    const end = open.bytes
    try {
      if (puts.some(({ change }) => change.isDeferred !== true)) await open.sync(end)
      await earlier
      await this.#ledger.accept(open, end, placed, (at) => puts[at]!.onAccepted?.())
      for (const put of puts) put.resolve()
    } catch (error) {
      for (const put of puts) put.reject(error)
    }
  }

  /** Begins a new pack, because the open one is full, has gone, or ends in a failed write. */
  async #replace(): Promise<void> {
    const [old, next] = [this.#open, this.#next]
    this.#open = this.#next = undefined
    // The puts that needed a failed sync have failed, and so will the next commit.
    const sealed = old && this.#ledger.seal(old)
    if (this.#kind === 'small') await sealed
    else sealed?.catch(() => undefined)
    this.#open = await next
    if (this.#open === undefined) this.#open = await this.#ledger.create(this.#kind)
    else if (!isUsable(this.#open)) await this.#replace()
  }
}

const isUsable = (open: OpenPack): boolean => open.sealed === undefined && open.share < 1 && open.isIntact
