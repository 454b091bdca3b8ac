import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { OWNER } from '../../../base/http/caller.ts'
import { listNames } from '../../../files/names/index.ts'
import { readsOf, type PinDocument } from '../../../files/pins/index.ts'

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
}

/** Encrypted folders and the copies of guests are not this cell's to read. */
function pinnedOf({ name, created, metadata, mode, claims }: PinDocument): Pinned | undefined {
  if (claims?.every(({ kind }) => kind === 'folder' || kind === 'host') === true) return undefined
  const { type } = metadata
  const sort = type === 'glyph' || type === 'model' ? type : mode === 'direct' ? 'opaque' : 'content'
  return { name, time: Date.parse(created), sort }
}

/** The current pins and names of the cell. A search shows only what is listed here, whatever the index still holds. */
export class Catalog {
  readonly pins = new Map<string, Pinned>()
  readonly names = new Map<string, { cid: string; time: number }>()
  namesByCid = new Map<string, string[]>()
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
  readonly #stale = { pins: true, names: true, cids: new Set<string>() }
  /** The pins of a light node itself. */
  #own: string[] = []
  #listed = { at: -Infinity, tookMs: 0 }

  constructor(node: NodeContext, maxPins: number) {
    this.#node = node
    this.#maxPins = maxPins
  }

  async follow(signal: AbortSignal): Promise<void> {
    const stale = this.#stale
    for await (const { type, data } of this.#node.events.watch(undefined, signal)) {
      if (type === 'name' || type === 'gap') stale.names = true
      if (type !== 'pin' && type !== 'gap') continue
      if (typeof data['cid'] === 'string' && stale.cids.size < MAX_CHANGES) stale.cids.add(data['cid'])
      else stale.pins = stale.names = true
    }
  }

  refresh(occasion: 'timer' | 'search' | 'wait', signal: AbortSignal): Promise<void> {
    if (this.#queue.waiting > 0 && occasion !== 'wait') return this.#queue.settled()
    return this.#queue.run(async () => {
      const { at, tookMs } = this.#listed
      const restMs = { timer: TIMER_RELIST_MS, search: tookMs < MIN_RESTED_MS ? 0 : REST_FACTOR * tookMs, wait: 0 }
      const began = performance.now()
      const isPolled = this.#node.cellState === undefined && began - at >= restMs[occasion]
      if (isPolled) this.#stale.pins = this.#stale.names = true
      if (this.#node.cellState === undefined && !isPolled) return
      try {
        await this.#read(signal)
        this.isWhole = true
        this.problem = undefined
      } catch (error) {
        this.#stale.pins = this.#stale.names = true
        this.problem = messageOf(error)
      }
      if (isPolled) this.#listed = { at: performance.now(), tookMs: performance.now() - began }
    })
  }

  async #read(signal: AbortSignal): Promise<void> {
    const { pins, names } = this.#stale
    const cids = [...this.#stale.cids]
    this.#stale.cids.clear()
    this.#stale.pins = this.#stale.names = false
    if (pins) await this.#listPins(signal)
    else for (const cid of cids) this.#set(cid, await this.#lookUp(cid, signal))
    // The event may say that the content has arrived.
    for (const cid of cids) this.changed.add(cid)
    if (names) await this.#listNames(signal).catch(unlessForbidden)
  }

  async #lookUp(cid: string, signal: AbortSignal): Promise<Pinned | undefined> {
    try {
      return pinnedOf(await readsOf(this.#node.operations.pins, true).get(cid, signal))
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
    if (pin === undefined && this.isCut) this.#stale.pins = true
  }

  async #listPins(signal: AbortSignal): Promise<void> {
    const isLight = this.#node.cellState === undefined
    const reads = readsOf(this.#node.operations.pins, !isLight)
    const gone = new Set(this.pins.keys())
    const list = async (local: boolean): Promise<void> => {
      for (let after: string | null | undefined; after !== null && !this.isCut;) {
        const page = await reads.list(local ? { local } : {}, { limit: PAGE, ...(after && { after }) }, briefly(signal))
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

  async #listNames(signal: AbortSignal): Promise<void> {
    const { api, cellState } = this.#node
    const found: Catalog['names'] = new Map()
    for (let after: string | null | undefined; after !== null;) {
      const params = { limit: PAGE, ...(after && { after }), ...(cellState && { stale: true }) }
      const { document } = await api.call(listNames, params, { caller: OWNER, signal: briefly(signal) })
      for (const { name, cid, time } of document.entries) found.set(name, { cid, time: Date.parse(time) })
      after = document.next
    }
    for (const name of new Set([...this.names.keys(), ...found.keys()])) {
      const now = found.get(name)
      if (now?.cid !== this.names.get(name)?.cid) this.changed.add(`@${name}`)
      if (now === undefined) this.names.delete(name)
      else this.names.set(name, now)
    }
    this.namesByCid = Map.groupBy(found.keys(), (name) => found.get(name)!.cid)
  }
}

const briefly = (signal: AbortSignal): AbortSignal => AbortSignal.any([signal, AbortSignal.timeout(PAGE_TIMEOUT_MS)])

/** A limited member searches what it may list. */
function unlessForbidden(error: unknown): void {
  if (codeOf(error) !== 'E_FORBIDDEN') throw error
}
