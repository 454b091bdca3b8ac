import { setImmediate } from 'node:timers/promises'
import { z } from 'zod'
import { generationOf, pinCount, pinOf, pins, type AgreedPin, type Tree } from '../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Sublevel, Write } from '../../base/storage/sublevel.ts'
import { positionWrites, readPosition, type Position } from './index-position.ts'
import type { PinCell } from './ports.ts'

const PREFIX = 'pin/'
const NOTHING = new Uint8Array()
/** Pins that are read before other work gets its turn. */
const PAGE = 512
/** A smaller pinset is compared quickly after a crash, so its position is not written for entries that change no pin. */
const MANY_PINS = 1000
/** A removal from the backlog waits this long for another write. If it is lost, the pin is only looked at again. */
const REMOVAL_WAIT_MS = 100

const facts = defineCodec(
  'pinset index entry',
  16_384,
  z.tuple([z.string(), z.int(), z.int().nullable(), z.record(z.string(), z.string()), z.array(z.string())]),
)
type Facts = ReturnType<typeof facts.decode>

/** Which pins, in the order of their keys. */
export type Index =
  | { readonly by: 'name'; readonly prefix: string }
  | { readonly by: 'created'; readonly from?: number; readonly to?: number }
  | { readonly by: 'expires'; readonly to: number }
  | { readonly by: 'metadata'; readonly key: string; readonly value?: string }
  | { readonly by: 'holder'; readonly peerId: string }
  | { readonly by: 'backlog' }

export interface IndexedPin {
  readonly cid: string
  /** to go on after it */
  readonly cursor: string
}

/**
 * An index of the pinset by name, age, expiry, metadata and holder, so that no list loads all pins. It also stores the
 * backlog: the pins whose copy on this node may differ from what is agreed.
 *
 * Each change is written together with its backlog row and the position in the log. A start continues from there, also
 * after a crash, because the cell applies the entries after its stored state again. The index is compared with the whole
 * state only if it is behind that state, or if a snapshot or a restore has replaced the state.
 */
export class PinsetIndex {
  readonly #store: Sublevel
  #queue: Promise<void> = Promise.resolve()
  /** The newest state; undefined until `open`. */
  #state: { tree: Tree; applied: number; count: number } | undefined
  /** Undefined while the index does not match any state. */
  #position: Position | undefined
  /** The unwritten rows of pins; undefined deletes one. */
  #changed = new Map<string, Uint8Array | undefined>()
  /** The unwritten changes of the backlog: whether each pin is in it. */
  #backlog = new Map<string, boolean>()
  #isFlushDue = false
  #removals: NodeJS.Timeout | undefined
  #isStopping = false
  #rebuilds = 0
  #onRebuild = (): void => {}

  constructor(store: Sublevel) {
    this.#store = store
  }

  /** False until the index is open, and while it is compared with the whole state. `find` waits for both. */
  get isReady(): boolean {
    return this.#position !== undefined
  }

  /** Whether the cell has yet to apply entries again that this node had acted on before it crashed. */
  get isReplaying(): boolean {
    return this.#position !== undefined && this.#state!.applied < this.#position.highest
  }

  /** Keeps the index up to date. Call it before the cell opens its state, so that no entry is missed. */
  follow(cell: PinCell): void {
    cell.subscribe(
      (keys) => this.update(keys, cell.tree, cell.applied),
      () => this.open(cell.tree, cell.applied),
    )
  }

  /** Called with the state that was loaded at the start, and with each state that replaces it. */
  open(tree: Tree, applied: number): void {
    const isReplaced = this.#state !== undefined
    const count = pinCount(tree)
    this.#state = { tree, applied, count }
    if (isReplaced) return this.#rebuild()
    const generation = generationIn(tree)
    this.#enqueue(async () => {
      const position = await readPosition(this.#store, { applied, generation })
      if (this.#rebuilds > 0) return
      this.#position = position
      await (position === undefined ? this.#compare() : this.#flush())
    })
  }

  /** Called after entries were applied. @param changed - the state's keys that changed, of any kind */
  update(changed: Iterable<string>, tree: Tree, applied: number): void {
    const cids = [...changed].filter((key) => key.startsWith(PREFIX)).map((key) => key.slice(PREFIX.length))
    const count = cids.length > 0 ? pinCount(tree) : this.#state!.count
    this.#state = { tree, applied, count }
    for (const cid of cids) {
      this.#changed.set(cid, rowOf(pinOf(tree, cid)))
      this.#backlog.set(cid, true)
    }
    if (cids.length > 0 || count >= MANY_PINS) this.#flushSoon()
  }

  /** Called after a linearizable read. If the index is still ahead of the state, the cell has lost entries. */
  async caughtUp(): Promise<void> {
    await this.#whole()
    if (this.isReplaying) this.#rebuild()
  }

  /** Abandons a comparison with the whole state, so that a stopping node need not wait for it. */
  stopComparing(): void {
    this.#isStopping = true
  }

  /** Writes the position. Call nothing after it. */
  async close(): Promise<void> {
    this.stopComparing()
    if (this.#state !== undefined) this.#flushSoon()
    await this.#queue
  }

  /** Resolves when all updates are written. @throws {CodedError} of a write that failed */
  settled(): Promise<void> {
    if (this.#removals !== undefined) this.#flushSoon()
    return this.#queue
  }

  /** @param after - a cursor of the same index */
  async *find(index: Index, after?: string): AsyncGenerator<IndexedPin> {
    await this.#whole()
    const { gte, lt } = rangeOf(index)
    const from = after === undefined ? { gte } : { gt: Buffer.from(after, 'base64url') }
    for await (const key of this.#store.keys({ ...from, lt })) {
      const bytes = Buffer.from(key.buffer, key.byteOffset, key.byteLength)
      yield { cid: bytes.toString('latin1', bytes.lastIndexOf(0) + 1), cursor: bytes.toString('base64url') }
    }
  }

  /** Adds a pin to the backlog, or removes it. */
  setBacklog(cid: string, isIn: boolean): void {
    this.#backlog.set(cid, isIn)
    if (isIn) this.#flushSoon()
    else this.#removals ??= setTimeout(() => this.#flushSoon(), REMOVAL_WAIT_MS).unref()
  }

  /** Whether every pin that needs work on this node is in the backlog. */
  async isBacklogWhole(): Promise<boolean> {
    await this.#whole()
    return this.#position?.isBacklogWhole === true
  }

  /** Marks the backlog as incomplete until `refill` has added every pin that needs work and returned true. */
  async refillBacklog(refill: () => Promise<boolean>): Promise<void> {
    const rebuilds = this.#rebuilds
    const mark = (isBacklogWhole: boolean): void =>
      this.#enqueue(async () => {
        if (this.#position === undefined || rebuilds !== this.#rebuilds) return
        this.#position = { ...this.#position, isBacklogWhole }
        await this.#flush()
      })
    mark(false)
    if (await refill()) mark(true)
  }

  /** Calls the listener whenever any pin may have changed without a backlog row. */
  onRebuild(listener: () => void): void {
    this.#onRebuild = listener
  }

  /** Waits for the earlier updates, and for every comparison: a newer state abandons the one that is running. */
  async #whole(): Promise<void> {
    for (let queue: unknown; queue !== this.#queue;) {
      await (queue = this.settled())
      if (this.isReady) return
    }
    if (this.#isStopping) throw new CodedError('E_STOPPING', 'the node is stopping')
  }

  #enqueue(work: () => Promise<void>): void {
    this.#queue = this.#queue.then(work)
    // The database reports its failures to the node. Callers that wait for the index get them from the queue.
    this.#queue.catch(() => undefined)
  }

  #flushSoon(): void {
    clearTimeout(this.#removals)
    this.#removals = undefined
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    this.#enqueue(() => {
      this.#isFlushDue = false
      return this.#flush()
    })
  }

  async #flush(): Promise<void> {
    const [changed, backlog, rebuilds] = [this.#changed, this.#backlog, this.#rebuilds]
    const { applied, count } = this.#state!
    this.#changed = new Map()
    this.#backlog = new Map()
    const writes = [...backlog].map(([cid, isIn]): Write => {
      const key = `o\u0000${cid}`
      return isIn ? { type: 'put', key, value: NOTHING } : { type: 'del', key }
    })
    const sync = changed.size > 0 || backlog.values().some(Boolean)
    let added = 0
    const change = async ([cid, row]: [string, Uint8Array | undefined]): Promise<void> => {
      const stored = await this.#store.get(rowKey(cid))
      added += Number(row !== undefined) - Number(stored !== undefined)
      writes.push(...changeOf(cid, stored, row))
    }
    await Promise.all([...changed].map(change))
    if (this.#position !== undefined && rebuilds === this.#rebuilds) {
      const { highest, count: before = count - added } = this.#position
      this.#position = { ...this.#position, applied, highest: Math.max(applied, highest), count: before + added }
      // The index was written for other entries than those that the cell has applied since.
      if (applied >= highest && before + added !== count) this.#rebuild()
    }
    await this.#store.batch([...writes, ...positionWrites(this.#position)], { sync })
  }

  #rebuild(): void {
    const rebuilds = ++this.#rebuilds
    this.#position = undefined
    this.#changed.clear()
    this.#enqueue(async () => (rebuilds === this.#rebuilds ? this.#compare() : undefined))
    this.#onRebuild()
  }

  /** Each page is compared with the newest state, so that no old state is held and no changes pile up. */
  async #compare(): Promise<void> {
    const rebuilds = this.#rebuilds
    this.#position = undefined
    await this.#store.batch(positionWrites(undefined))
    for (let after: string | undefined = ''; after !== undefined; after = await this.#comparePage(after)) {
      if (after !== '') await setImmediate()
      if (this.#isStopping || rebuilds !== this.#rebuilds) return
      if (this.#backlog.size > 0) await this.#flush()
    }
    if (rebuilds !== this.#rebuilds) return
    const { tree, applied } = this.#state!
    this.#position = { applied, highest: applied, generation: generationIn(tree), isBacklogWhole: false }
    await this.#flush()
  }

  /** @returns the last CID that was compared, or undefined at the end */
  async #comparePage(after: string): Promise<string | undefined> {
    const stored = new Map<string, Uint8Array>()
    for await (const [key, value] of this.#store.entries({ gt: rowKey(after), lt: 'p\u0001', limit: PAGE }))
      stored.set(Buffer.from(key).toString('latin1', 2), value)
    const page = pins(this.#state!.tree, after).take(PAGE)
    const agreed = new Map(page.map((pin) => [pin.cid, pin]))
    const [last] = [stored, agreed].flatMap((list) => (list.size < PAGE ? [] : [...list.keys()].slice(-1))).sort()
    const cids = [...new Set([...stored.keys(), ...agreed.keys()])].filter((cid) => last === undefined || cid <= last)
    const writes = cids.flatMap((cid) => changeOf(cid, stored.get(cid), rowOf(agreed.get(cid))))
    if (writes.length > 0) await this.#store.batch(writes)
    return last
  }
}

function generationIn(tree: Tree): string {
  return Buffer.from(generationOf(tree)?.id ?? []).toString('hex')
}

/** Returns the writes that bring a pin's rows up to date. */
function changeOf(cid: string, stored: Uint8Array | undefined, wanted: Uint8Array | undefined): Write[] {
  if (Buffer.compare(stored ?? NOTHING, wanted ?? NOTHING) === 0) return []
  const gone = stored === undefined ? [] : [...keysOf(cid, facts.decode(stored))]
  const writes = gone.map((key): Write => ({ type: 'del', key }))
  if (wanted === undefined) return [...writes, { type: 'del', key: rowKey(cid) }]
  for (const key of keysOf(cid, facts.decode(wanted))) writes.push({ type: 'put', key, value: NOTHING })
  return [...writes, { type: 'put', key: rowKey(cid), value: wanted }]
}

function rowKey(cid: string): string {
  return `p\u0000${cid}`
}

function rowOf(pin: AgreedPin | undefined): Uint8Array | undefined {
  return pin && facts.encode([pin.name, pin.created, pin.expires ?? null, { ...pin.metadata }, [...pin.allocations]])
}

function* keysOf(cid: string, [name, created, expires, metadata, holders]: Facts): Generator<string> {
  yield `n\u0000${name}\u0000${cid}`
  yield `t\u0000${padded(created)}\u0000${cid}`
  if (expires !== null) yield `e\u0000${padded(expires)}\u0000${cid}`
  for (const [key, value] of Object.entries(metadata)) yield `m\u0000${key}\u0000${value}\u0000${cid}`
  for (const peerId of holders) yield `a\u0000${peerId}\u0000${cid}`
}

function rangeOf(index: Index): { gte: string | Uint8Array; lt: string | Uint8Array } {
  switch (index.by) {
    case 'name':
      return { gte: `n\u0000${index.prefix}`, lt: afterAll(`n\u0000${index.prefix}`) }
    case 'created':
      return {
        gte: `t\u0000${padded(index.from ?? 0)}`,
        lt: `t\u0000${index.to === undefined ? '~' : padded(index.to)}`,
      }
    case 'expires':
      return { gte: 'e\u0000', lt: `e\u0000${padded(index.to + 1)}` }
    case 'metadata':
      return within(`m\u0000${index.key}${index.value === undefined ? '' : `\u0000${index.value}`}`)
    case 'holder':
      return within(`a\u0000${index.peerId}`)
    case 'backlog':
      return within('o')
  }
}

function within(prefix: string): { gte: string; lt: string } {
  return { gte: `${prefix}\u0000`, lt: `${prefix}\u0001` }
}

/** Returns a bound after every key with this prefix. The byte that it appends never occurs in UTF-8. */
function afterAll(prefix: string): Uint8Array {
  return Buffer.concat([Buffer.from(prefix), Buffer.of(0xff)])
}

function padded(value: number): string {
  return String(value).padStart(16, '0')
}
