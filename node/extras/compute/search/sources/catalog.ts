import { isMemoryPin, type Tree } from '../../../../../consensus/cell-state/index.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { OWNER, ownWork } from '../../../../base/http/caller.ts'
import { listNames } from '../../../../files/names/index.ts'
import {
  agreedNames,
  allNamesOf,
  claimedPinOf,
  readsOf,
  reservedFor,
  type PinDocument,
} from '../../../../files/pins/index.ts'

const PAGE = 500
const PAGE_TIMEOUT_MS = 10_000
/** With more changed pins than this, the whole list is read again. */
const MAX_CHANGES = 10_000
/** A light node hears of no changes, so it asks again. It spends at most a tenth of the time on that. */
const REST_FACTOR = 10
const MIN_RESTED_MS = 200
const TIMER_RELIST_MS = 600_000

export interface Pinned {
  name: string
  time: number
  /** `opaque` content is found only by the name of its pin. */
  sort: 'content' | 'glyph' | 'model' | 'opaque'
  /** The features that alone keep the pin. A searcher needs the right of one of them. */
  reserved: string[]
}

interface Named {
  cid: string
  time: number
}

/**
 * Encrypted folders and the copies of tenants are not this cell's to read, and readings have no text. A data set that
 * another owner shares is named `@CELL/NAME`, and is there to be read.
 */
function pinnedOf(pin: PinDocument): Pinned | undefined {
  const { name, created, metadata, mode, claims } = pin
  const unread = ['folder', 'readings', ...(name.startsWith('@') ? [] : ['host'])]
  if (claims?.every(({ kind }) => unread.includes(kind)) === true) return undefined
  if (isMemoryPin({ name, metadata })) return undefined
  const { type } = metadata
  const sort = type === 'glyph' || type === 'model' ? type : mode === 'direct' ? 'opaque' : 'content'
  return { name: allNamesOf(pin).join(', '), time: Date.parse(created), sort, reserved: reservedFor(claimedPinOf(pin)) }
}

/** The current pins and names of the cell. A search shows only what is listed here, whatever the index still holds. */
export class Catalog {
  readonly pins = new Map<string, Pinned>()
  readonly names = new Map<string, Named>()
  readonly namesByCid = new Map<string, Set<string>>()
  /** The CIDs and `@NAME`s that the index has yet to look at. */
  readonly changed = new Set<string>()
  /** The CIDs of the pinned models. */
  readonly models = new Set<string>()
  /** Until the first whole listing, nothing can be known to be gone. */
  isWhole = false
  /** Whether there are more pins than the index can take. */
  isCut = false
  problem: string | undefined
  readonly #node: NodeContext
  readonly #maxPins: number
  readonly #queue = new Semaphore(1)
  readonly #stale = { allPins: true, allNames: true, cids: new Set<string>(), names: new Set<string>() }
  /** The pins of a light node itself. */
  #own: string[] = []
  #listed = { at: -Infinity, tookMs: 0 }

  constructor(node: NodeContext, maxPins: number) {
    this.#node = node
    this.#maxPins = maxPins
  }

  async follow(signal: AbortSignal): Promise<void> {
    const stale = this.#stale
    // Only the member that changes a name publishes an event, so the names are followed in the agreed state.
    const prefix = agreedNames.keyOf('')
    const noteNames = (keys: readonly string[]): void => {
      for (const key of keys) if (key.startsWith(prefix)) stale.names.add(key.slice(prefix.length))
    }
    const unsubscribe = this.#node.cellState?.subscribe(noteNames, () => (stale.allNames = true))
    for await (const { type, data } of this.#node.events.watch(undefined, signal)) {
      if (type !== 'pin' && type !== 'gap') continue
      if (typeof data['cid'] === 'string' && stale.cids.size < MAX_CHANGES) stale.cids.add(data['cid'])
      else stale.allPins = true
    }
    unsubscribe?.()
  }

  async refresh(occasion: 'timer' | 'search' | 'wait', signal: AbortSignal): Promise<void> {
    const { cellState } = this.#node
    // A member without a quorum searches what it knows.
    if (occasion === 'wait' && cellState) await unlessAborted(cellState.read(), signal).catch(() => undefined)
    if (this.#queue.waiting > 0 && occasion !== 'wait') return this.#queue.settled()
    return this.#queue.run(async () => {
      const { at, tookMs } = this.#listed
      const restMs = { timer: TIMER_RELIST_MS, search: tookMs < MIN_RESTED_MS ? 0 : REST_FACTOR * tookMs, wait: 0 }
      const began = performance.now()
      const isPolled = cellState === undefined && began - at >= restMs[occasion]
      if (isPolled) this.#stale.allPins = true
      if (cellState === undefined && !isPolled) return
      try {
        await this.#read(signal)
        this.isWhole = true
        this.problem = undefined
      } catch (error) {
        this.#stale.allPins = true
        this.problem = messageOf(error)
      }
      if (isPolled) this.#listed = { at: performance.now(), tookMs: performance.now() - began }
    })
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { cellState } = this.#node
    if (cellState !== undefined) this.#readNames(cellState.tree)
    const { allPins } = this.#stale
    const cids = [...this.#stale.cids]
    this.#stale.cids.clear()
    this.#stale.allPins = false
    if (allPins) await this.#listPins(signal)
    else for (const cid of cids) this.#set(cid, await this.#lookUp(cid, signal))
    // The event may say that the content has arrived.
    for (const cid of cids) this.changed.add(cid)
    if (cellState === undefined) await this.#askForNames(signal).catch(unlessForbidden)
  }

  async #lookUp(cid: string, signal: AbortSignal): Promise<Pinned | undefined> {
    try {
      return pinnedOf(await readsOf(this.#node.operations.pins, true).get(cid, ownWork(signal)))
    } catch (error) {
      if (codeOf(error) === 'E_PIN_UNKNOWN') return undefined
      throw error
    }
  }

  #set(cid: string, pin: Pinned | undefined): void {
    const old = this.pins.get(cid)
    if (old?.name === pin?.name && old?.time === pin?.time && old?.sort === pin?.sort) return
    if (old === undefined && this.pins.size >= this.#maxPins) return void (this.isCut = true)
    if (pin === undefined) this.pins.delete(cid)
    else this.pins.set(cid, pin)
    if (pin?.sort === 'model') this.models.add(cid)
    else this.models.delete(cid)
    this.changed.add(cid)
    if (pin === undefined && this.isCut) this.#stale.allPins = true
  }

  async #listPins(signal: AbortSignal): Promise<void> {
    const isLight = this.#node.cellState === undefined
    const reads = readsOf(this.#node.operations.pins, !isLight)
    const gone = new Set(this.pins.keys())
    const list = async (local: boolean): Promise<void> => {
      for (let after: string | null | undefined; after !== null && !this.isCut;) {
        const page = await reads.list(
          local ? { local } : {},
          { limit: PAGE, ...(after && { after }) },
          ownWork(briefly(signal)),
        )
        for (const pin of page.pins) {
          const isListed = !gone.delete(pin.cid) && this.pins.has(pin.cid)
          if (!isListed) this.#set(pin.cid, pinnedOf(pin))
        }
        after = page.next
      }
    }
    this.isCut = false
    if (isLight) {
      await list(true)
      // The node's own pins go even if the cell cannot be asked.
      for (const cid of this.#own) if (gone.has(cid)) this.#set(cid, undefined)
      this.#own = [...this.pins.keys()].filter((cid) => !gone.has(cid))
    }
    await list(false).catch(unlessForbidden)
    for (const cid of gone) this.#set(cid, undefined)
  }

  #readNames(tree: Tree): void {
    const stale = this.#stale
    const changed = stale.allNames ? new Set([...this.names.keys(), ...agreedNames.keys(tree)]) : stale.names
    for (const name of changed) {
      const [newest] = agreedNames.get(tree, name) ?? []
      this.#setName(name, newest && { cid: newest[0], time: newest[2] })
    }
    stale.names.clear()
    stale.allNames = false
  }

  async #askForNames(signal: AbortSignal): Promise<void> {
    const gone = new Set(this.names.keys())
    for (let after: string | null | undefined; after !== null;) {
      const params = { limit: PAGE, ...(after && { after }) }
      const { document } = await this.#node.api.call(listNames, params, { caller: OWNER, signal: briefly(signal) })
      for (const { name, cid, time } of document.entries.filter(({ kind }) => kind !== 'added')) {
        gone.delete(name)
        this.#setName(name, { cid, time: Date.parse(time) })
      }
      after = document.next
    }
    for (const name of gone) this.#setName(name, undefined)
  }

  #setName(name: string, value: Named | undefined): void {
    const { names, namesByCid } = this
    const old = names.get(name)
    if (old?.cid === value?.cid) return
    this.changed.add(`@${name}`)
    if (old !== undefined && namesByCid.get(old.cid)!.size === 1) namesByCid.delete(old.cid)
    else if (old !== undefined) namesByCid.get(old.cid)!.delete(name)
    if (value === undefined) return void names.delete(name)
    names.set(name, value)
    namesByCid.set(value.cid, (namesByCid.get(value.cid) ?? new Set<string>()).add(name))
  }
}

const briefly = (signal: AbortSignal): AbortSignal => anySignal([signal, AbortSignal.timeout(PAGE_TIMEOUT_MS)])

/** A limited member searches what it may list. */
function unlessForbidden(error: unknown): void {
  if (codeOf(error) !== 'E_FORBIDDEN') throw error
}
