import type { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { collect } from '../blocks/index.ts'
import { MAX_BLOCK_BYTES } from '../constants.ts'
import type { StoredRun } from '../dag.ts'
import { MAX_UNIT_PINS, PIN_AHEAD_BYTES, SMALL_LEAF_BYTES, UNIT_MS } from './constants.ts'
import { pinLeaves, pinLeavesReads } from './index-transactions.ts'
import type { PinRecord } from './records.ts'
import type { PinWalkOptions } from './types.ts'
import type { WalkInit } from './walk.ts'

type LeafPinsInit = Pick<WalkInit, 'ledger' | 'leases' | 'store' | 'room' | 'now'>

interface Member {
  cid: CID
  options: PinWalkOptions
  resolve(record: PinRecord | undefined): void
}

/**
 * Takes the new pins of one raw block that begin in the same turn of the event loop, and have the same source, as one
 * unit: one lease, one request, one sync of the blocks and one step of the ledger. A unit never fails. It leaves out what
 * it cannot finish, because the pin then meets the same fault by itself, and records and explains it.
 */
export class LeafPins {
  readonly #init: LeafPinsInit
  readonly #open = new Map<string, Member[]>()

  constructor(init: LeafPinsInit) {
    this.#init = init
  }

  /** The caller holds the turn of a pin that has no record. @returns its record once that is on disk, or undefined */
  pin(cid: CID, options: PinWalkOptions): Promise<PinRecord | undefined> | undefined {
    const { source, mode, isBackground } = options
    if (source === undefined || cid.code !== RAW || mode === 'direct' || isBackground === true) return undefined
    const unit = this.#open.getOrInsertComputed(source, () => {
      const members: Member[] = []
      setImmediate(() => {
        if (this.#open.get(source) === members) this.#open.delete(source)
        void this.#run(members)
      })
      return members
    })
    if (unit.length + 1 === MAX_UNIT_PINS) this.#open.delete(source)
    return new Promise((resolve) => unit.push({ cid, options, resolve }))
  }

  async #run(all: readonly Member[]): Promise<void> {
    const members = all.filter(({ options }) => !options.signal.aborted)
    const [lease, ended] = [this.#init.leases.hold(), new AbortController()]
    // An unpin or a stop must not wait for a silent holder.
    const end = (): void => ended.abort()
    for (const { options } of members) options.signal.addEventListener('abort', end)
    const timer = setTimeout(end, UNIT_MS)
    // A lone pin gains nothing here, and by itself it turns to another holder sooner.
    if (members.length > 1)
      await Promise.all(members.map(({ cid }) => lease.add(cid)))
        .then(() => this.#hold(members, ended.signal))
        .catch(() => undefined)
    clearTimeout(timer)
    lease.release()
    for (const { options, resolve } of all) {
      options.signal.removeEventListener('abort', end)
      resolve(undefined)
    }
  }

  async #hold(members: readonly Member[], signal: AbortSignal): Promise<void> {
    const sizes = await Promise.all(members.map(({ cid }) => this.#init.store.sizeOf(cid)))
    const kindOf = (size: number | undefined) =>
      size === undefined ? 'lacking' : size <= SMALL_LEAF_BYTES ? 'here' : 'large'
    const { lacking = [], here = [], large = [] } = Object.groupBy(members, (_, at) => kindOf(sizes[at]))
    for (const { resolve } of large) resolve(undefined)
    const { fetchRoots } = members[0]!.options.get
    const fetch = async (cids: CID[]): Promise<StoredRun> => fetchRoots?.(cids, signal) ?? new Map()
    await Promise.allSettled([
      this.#count(here, SMALL_LEAF_BYTES, (cids) => this.#confirm(cids), signal),
      this.#count(lacking, MAX_BLOCK_BYTES, fetch, signal),
    ])
  }

  /** Pins those of the members whose blocks `store` has made durable. */
  async #count(
    members: readonly Member[],
    blockBytes: number,
    store: (cids: CID[]) => Promise<StoredRun>,
    signal: AbortSignal,
  ): Promise<void> {
    if (members.length === 0) return
    const { room, ledger, now } = this.#init
    const place = await room.take(Math.min(members.length * blockBytes, PIN_AHEAD_BYTES), signal)
    const stored = await store(members.map(({ cid }) => cid)).finally(place.release)
    const whole = members.filter(({ cid }) => stored.has(cid))
    for (const { cid, resolve } of members) if (!stored.has(cid)) resolve(undefined)
    if (whole.length === 0) return
    const leaves = whole.map(({ cid }) => ({ cid, bytes: stored.get(cid)! }))
    const records = await ledger.run((tx) => pinLeaves(tx, leaves, now()), pinLeavesReads(leaves))
    for (const [at, { resolve }] of whole.entries()) resolve(records[at])
  }

  /** Only a read shows that a stored block is sound, and only a put that it is durable. */
  async #confirm(cids: readonly CID[]): Promise<StoredRun> {
    const { store } = this.#init
    const read = await Promise.allSettled(cids.map(async (cid) => ({ cid, bytes: await collect(store.get(cid)) })))
    const blocks = read.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
    await store.putRun(blocks, { isJustRead: true })
    return new Map(blocks.map(({ cid, bytes }) => [cid, bytes.length]))
  }
}
