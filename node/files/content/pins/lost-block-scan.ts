import { CID } from 'multiformats/cid'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { pagesOfKeys } from './pages.ts'
import { recordOf } from './reach.ts'
import { recheckPin, type RecheckInit } from './recheck.ts'
import * as rows from './records.ts'

/** Every pin is asked about this many lost blocks at most. With more, each pin is compared with the store instead. */
const MAX_SOUGHT = 8
/** The pins of such a group share their syncs. */
const PINS_AT_ONCE = 256
const SEARCH_WAIT_MS = 20

export interface LostBlockScanInit extends RecheckInit {
  turns: KeyedLock
  /** Called when a pin has lost a block. Pinning it again fetches what is missing. */
  onLost: (root: CID) => void
}

/** The blocks that are to be checked. It is undefined once they are too many, and then stands for all. */
type Sought = CID[] | undefined

/**
 * Finds the pins of counted blocks that are gone. There is no index from a block to its pins, because this is rare and
 * such rows would enlarge every pin. One pass over the pins serves all losses that were reported before it began.
 */
export class LostBlockScan {
  readonly #init: LostBlockScanInit
  /** What the next pass looks for. */
  #sought: Sought = []
  /** The checks that wait for the turn of their pin, by its root. */
  readonly #waiting = new Map<string, { sought: Sought }>()
  /** The last check of each pin, until it has ended. */
  readonly #checks = new Map<string, Promise<void>>()
  #looking: Promise<void> | undefined
  /** A pass or a check has not reached its end. */
  #wasInterrupted = false

  constructor(init: LostBlockScanInit) {
    this.#init = init
  }

  /** @param cid - undefined if any block may be lost */
  add(cid: CID | undefined, signal: AbortSignal): void {
    // The start checks all pins after a loss that comes before it or after the stop.
    this.#wasInterrupted = signal.aborted || (this.#wasInterrupted && cid !== undefined)
    if (signal.aborted) return
    this.#sought = join(this.#sought, cid && [cid])
    this.#looking ??= this.#look(signal)
  }

  /** Whether a loss may not have been noted in the record of this pin, or of any. */
  isInDoubt(root?: CID): boolean {
    if (this.#looking !== undefined) return true
    return root === undefined ? this.#wasInterrupted || this.#checks.size > 0 : this.#checks.has(keyOf(root.bytes))
  }

  /** Resolves when nothing is looked for. */
  async settled(): Promise<void> {
    await this.#looking
    await Promise.all(this.#checks.values())
  }

  async #look(signal: AbortSignal): Promise<void> {
    try {
      while (this.#sought?.length !== 0) {
        // The store is about to report more.
        while (this.#init.store.isSearching === true) await sleep(SEARCH_WAIT_MS, signal)
        const sought = this.#sought
        this.#sought = []
        await (sought === undefined ? this.#checkAll(signal) : this.#seek(sought, signal))
      }
    } catch {
      // The node is stopping, also if its database has failed.
      this.#wasInterrupted = true
    }
    this.#looking = undefined
  }

  async #checkAll(signal: AbortSignal): Promise<void> {
    for await (const roots of this.#pagesOfRoots(signal))
      while (roots.length > 0 && !signal.aborted)
        await Promise.all(roots.splice(0, PINS_AT_ONCE).map((root) => this.#check(root, undefined)))
    signal.throwIfAborted()
  }

  /** Goes through the pins until it has found as many as the count of each block says, or through all if a part holds it. */
  async #seek(blocks: readonly CID[], signal: AbortSignal): Promise<void> {
    const { sublevel } = this.#init
    const sought = new Map<CID, number>()
    for (const cid of blocks) {
      const count = await sublevel.get(rows.countKey(cid.multihash.bytes))
      if (count !== undefined) sought.set(cid, rows.decodeCount(count).pins)
    }
    if (sought.size === 0) return
    for await (const roots of this.#pagesOfRoots(signal)) {
      for (const root of roots) {
        for (const [cid, left] of sought) {
          if (!(await sublevel.has(rows.memberKey(root, cid.multihash.bytes)))) continue
          await this.#check(root, [cid])
          if (left > 1) sought.set(cid, left - 1)
          else sought.delete(cid)
        }
        // This comes second, because a fold moves a block from the pin's rows into a part.
        if (sought.size > 0 && (await recordOf(sublevel, root))?.isShared) await this.#check(root, [...sought.keys()])
        // A pass over all blocks is due, and makes this one needless.
        if (sought.size === 0 || this.#sought === undefined) return
      }
    }
  }

  async *#pagesOfRoots(signal: AbortSignal): AsyncGenerator<Uint8Array[]> {
    for await (const keys of pagesOfKeys(this.#init.sublevel, rows.allPins(), signal))
      yield keys.map((key) => rows.keyEnd(key).slice())
  }

  /** A pin that waits for a block keeps its turn for long, and the other pins must not wait for it. */
  async #check(root: Uint8Array, sought: Sought): Promise<void> {
    const [{ turns, onLost }, key] = [this.#init, keyOf(root)]
    const earlier = this.#waiting.get(key)
    if (earlier !== undefined) return void (earlier.sought = join(earlier.sought, sought))
    const [waiting, isBusy] = [{ sought }, turns.isBusy(key)]
    this.#waiting.set(key, waiting)
    const close = (): boolean => this.#waiting.get(key) === waiting && this.#waiting.delete(key)
    const check: Promise<void> = turns
      .run(key, undefined, async (signal) => {
        close()
        if (await recheckPin(this.#init, root, waiting.sought, signal)) onLost(CID.decode(root))
      })
      .catch((error: unknown) => {
        close()
        // A pin that was removed needs no check.
        this.#wasInterrupted ||= codeOf(error) !== 'E_ABORTED'
      })
      .finally(() => this.#checks.get(key) === check && this.#checks.delete(key))
    this.#checks.set(key, check)
    if (!isBusy) await check
  }
}

function join(one: Sought, other: Sought): Sought {
  if (one === undefined || other === undefined) return undefined
  const all = [...one, ...other.filter((cid) => !one.some((known) => known.equals(cid)))]
  return all.length > MAX_SOUGHT ? undefined : all
}
