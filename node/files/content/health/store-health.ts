import { CID } from 'multiformats/cid'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { BlockStore } from '../blocks/index.ts'
import type { LocalPins } from '../pins/index.ts'
import { DamageLog, MAX_PINS } from './damage-log.ts'

const RETRY_MS = 500

export interface StoreHealthInit {
  store: BlockStore
  local: LocalPins
  /** Holds the damage log and the position of the scrub. Without it, they last until the node stops. */
  records: Sublevel | undefined
  /** The machine's time, Unix milliseconds. */
  now: () => number
}

/** What a node has observed of the disk below its blocks. */
export class StoreHealth {
  readonly parts: StoreHealthInit
  readonly damage: DamageLog
  #stopped = new AbortController()
  #searching: Promise<void> | undefined
  #comparing: Promise<void> | undefined
  #retrying: Promise<void> | undefined
  #checking: Promise<string | undefined> | undefined

  constructor(init: StoreHealthInit) {
    this.parts = init
    this.damage = new DamageLog(init.records, init.now)
  }

  start(): Promise<void> {
    this.#stopped = new AbortController()
    return this.damage.open()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await Promise.all([this.#searching, this.#checking, this.#comparing, this.#retrying])
    await this.damage.settled()
  }

  /**
   * Compares the pins with the store, so that none passes for whole after a loss that the start can see.
   *
   * @returns how many pins have lost blocks
   */
  async checkAtStart(): Promise<number> {
    const [{ store, local }, { signal }] = [this.parts, this.#stopped]
    const [{ isUnsure }, wasBroken] = [store, this.damage.pins.size > 0 || this.damage.hasMorePins]
    let [broken, isStarting] = [0, true]
    const checkRest = await store.checkIfNew(async () => {
      if (isStarting) broken = await local.recheck()
      else await local.findUnlisted({})
    })
    await local.traced()
    isStarting = false
    this.#comparing = (async () => {
      // The last stop has recorded the directories with any file that had returned by then. An earlier release also did
      // not note in which packs it had found the damage.
      if (wasBroken) await store.takeBack(signal, isUnsure)
      await checkRest?.()
    })().catch(() => undefined)
    return broken
  }

  /** Has the broken pins look again soon, once for all the blocks that return meanwhile. */
  noteReturned(): void {
    this.#retrying ??= rest(RETRY_MS, this.#stopped.signal)
      .then(() => {
        this.#retrying = undefined
        return this.#stopped.signal.aborted ? undefined : this.parts.local.retryBroken()
      })
      .catch(() => undefined)
  }

  /** @returns why the store cannot be written, or undefined if it can. It writes only after a write has failed. */
  findWriteFault(): Promise<string | undefined> {
    this.#checking ??= this.#checkWrites()
      .then(() => undefined, messageOf)
      .finally(() => (this.#checking = undefined))
    return this.#checking
  }

  /** Looks for the other blocks that have gone with a directory. If that fails, the scrub finds them. */
  searchMissing(): void {
    this.#searching ??= this.parts.store
      .checkPresence(this.#stopped.signal)
      .catch(() => undefined)
      .finally(() => (this.#searching = undefined))
  }

  /** Finds the broken pins for which the log had no room. It goes through all pins, so it waits until there is much room. */
  async refillPins(): Promise<void> {
    const [{ damage }, { local }, limit] = [this, this.parts, 512]
    if (!damage.hasMorePins || damage.pins.size > MAX_PINS / 2) return
    damage.hasMorePins = false
    let page = await local.list({ limit })
    for (; page.length > 0 && !damage.hasMorePins; page = await local.list({ limit, after: page.at(-1)!.cid }))
      for (const { cid, wasWhole } of page) if (wasWhole) damage.noteBroken(CID.parse(cid))
  }

  async #checkWrites(): Promise<void> {
    const { store, local } = this.parts
    if (this.#stopped.signal.aborted) return
    if (await store.reopenIfWiped()) await local.findUnlisted({})
    await store.checkWrites()
  }
}
