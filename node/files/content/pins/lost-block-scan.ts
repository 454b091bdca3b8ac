import { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { Ledger } from './ledger.ts'
import { pagesOfKeys } from './pages.ts'
import * as rows from './records.ts'
import * as steps from './index-transactions.ts'
import type { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import type { PinStore } from './types.ts'

/** Blocks that are sought in one pass over all pins. */
const AT_ONCE = 64

export interface LostBlockScanInit {
  sublevel: Sublevel
  ledger: Ledger
  turns: KeyedLock
  store: Pick<PinStore, 'has'>
  now: () => number
  /** Called when a pin has lost a block. Pinning it again fetches what is missing. */
  onLost: (root: CID) => void
}

/**
 * Finds the pins of counted blocks that are gone. There is no index from a block to its pins, because this is rare and
 * such rows would enlarge every pin. All pins are scanned until as many are found as the block's count says.
 */
export class LostBlockScan {
  readonly #init: LostBlockScanInit
  /** By name. */
  readonly #blocks = new Map<string, CID>()
  /** The lost blocks that wait for the turn of their pin, by its root. */
  readonly #waiting = new Map<string, Map<string, CID>>()
  readonly #marking = new Set<Promise<void>>()
  #looking: Promise<void> | undefined

  constructor(init: LostBlockScanInit) {
    this.#init = init
  }

  add(cid: CID, signal: AbortSignal): void {
    this.#blocks.set(keyOf(cid.multihash.bytes), cid)
    // A failure is the database's, which stops the node.
    this.#looking ??= this.#look(signal)
      .catch(() => {})
      .finally(() => (this.#looking = undefined))
  }

  /** Resolves when nothing is looked for. */
  async settled(): Promise<void> {
    await this.#looking
    await Promise.all(this.#marking)
  }

  async #look(signal: AbortSignal): Promise<void> {
    while (this.#blocks.size > 0 && !signal.aborted) {
      const blocks = [...this.#blocks].slice(0, AT_ONCE)
      for (const [name] of blocks) this.#blocks.delete(name)
      await this.#lose(
        blocks.map(([, cid]) => cid),
        signal,
      )
    }
  }

  async #lose(blocks: readonly CID[], signal: AbortSignal): Promise<void> {
    const { sublevel } = this.#init
    const sought = new Map<CID, number>()
    for (const cid of blocks) {
      const count = await sublevel.get(rows.countKey(cid.multihash.bytes))
      if (count !== undefined) sought.set(cid, rows.decodeCount(count).pins)
    }
    for await (const keys of pagesOfKeys(sublevel, rows.allPins(), signal)) {
      for (const root of keys.map((key) => rows.keyEnd(key).slice())) {
        for (const [cid, left] of sought) {
          if (!(await sublevel.has(rows.memberKey(root, cid.multihash.bytes)))) continue
          await this.#queue(root, cid)
          if (left > 1) sought.set(cid, left - 1)
          else sought.delete(cid)
        }
        if (sought.size === 0) return
      }
    }
  }

  /** A pin that waits for a block keeps its turn for long, and the other pins must not pass for whole meanwhile. */
  async #queue(root: Uint8Array, cid: CID): Promise<void> {
    const [{ turns }, key, name] = [this.#init, keyOf(root), keyOf(cid.multihash.bytes)]
    if (this.#waiting.get(key)?.set(name, cid)) return
    const [blocks, isBusy] = [new Map([[name, cid]]), turns.isBusy(key)]
    this.#waiting.set(key, blocks)
    const close = (): boolean => this.#waiting.get(key) === blocks && this.#waiting.delete(key)
    const marking: Promise<void> = turns
      .run(key, undefined, (signal) => {
        close()
        return this.#mark(root, blocks.values(), signal)
      })
      // The pin was removed, or the node is stopping.
      .catch(() => void close())
      .finally(() => this.#marking.delete(marking))
    this.#marking.add(marking)
    if (!isBusy) await marking
  }

  async #mark(root: Uint8Array, blocks: Iterable<CID>, signal: AbortSignal): Promise<void> {
    const { ledger, store, now, onLost } = this.#init
    for (const cid of blocks) {
      // Somebody may have fetched it meanwhile.
      if (await store.has(cid)) continue
      const error = { code: 'E_BLOCK_CORRUPT', message: `block ${cid} of it is damaged or cannot be read` }
      const change = { state: 'failed' as const, since: now(), error }
      if (await ledger.run((tx) => steps.lose(tx, root, cid, change))) onLost(CID.decode(root))
      signal.throwIfAborted()
    }
  }
}
