import { existsSync } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import * as raw from 'multiformats/codecs/raw'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { storageError } from '../../../base/storage/storage-error.ts'
import { syncFailed } from './file-io.ts'
import { counted, type BlockIndex, type Change, type PackEntry, type Totals } from './block-index.ts'
import { PackFiles, writeAt } from './pack-files.ts'
import { encodeHeader, findGaps, findRecords, type Range } from './pack-format.ts'
import { ignoreDiskError } from './refusals.ts'
import { isSamePlace, type Row } from './row.ts'

/** The index holds this much of small blocks cheaply. */
const PACKS_FROM_BYTES = 8_388_608
/** A pack is sealed when it reaches one of these. */
const FULL = { bytes: 8_388_608, records: 8192 }
const MAX_PENDING_ROWS = 1024
/** Packs are numbered by the tenths of a second since 2026, as long as a name of ten digits has room for that. */
const NUMBERS = { fromMs: Date.UTC(2026, 0), stepMs: 100, highest: 9e9 }
const NOTHING: Totals = { bytes: 0, blocks: 0 }

/** A block counts with a usual header, so that an empty one keeps its pack too. */
export const weigh = (blockBytes: number): number => blockBytes + 48

interface Job extends PromiseWithResolvers<void> {
  changes: readonly Change[]
  onAccepted: (() => void) | undefined
}

interface OpenPack {
  pack: number
  handle: FileHandle
  inode: number | undefined
  bytes: number
  syncedBytes: number
  records: number
}

/**
 * Stands before the index, and appends small blocks to packs, where LevelDB's compactions do not rewrite them.
 *
 * - A put syncs only the open pack. Its row waits in memory, and after a crash it is read again from the pack.
 * - Rows reach the index after their pack is synced, in one synced batch with the entries of their packs.
 * - A deletion takes all waiting rows along, so that no start reads a deleted block again.
 * - A sealed pack gets no more blocks, and a start seals all packs. Its stamp shows whether somebody else has changed it.
 * - A number is not used twice, also if the index has forgotten it, so that a pack can always be put back.
 */
export class Packs {
  readonly files: PackFiles
  readonly entries = new Map<number, PackEntry>()
  readonly index: BlockIndex
  readonly #now: () => number
  readonly #turn = new Semaphore(1)
  readonly #jobs: Job[] = []
  readonly #pending = new Map<string, Change>()
  readonly #changedPacks = new Set<number>()
  #pendingTotals = NOTHING
  #areUsed = false
  #open: OpenPack | undefined
  #lastPack = 0
  /** The last batch has failed, and may or may not be in the index. */
  #isInDoubt = false
  #failedSync: unknown

  constructor(path: string, index: BlockIndex, now = () => 0) {
    this.#now = now
    this.files = new PackFiles(path)
    this.index = index
  }

  /** Indexes the end of the pack that was open at a crash, and all packs if the index is new. */
  async open(): Promise<void> {
    for await (const [pack, entry] of this.index.packEntries()) this.entries.set(pack, entry)
    if (this.entries.size === 0 && !existsSync(this.files.directory)) return
    try {
      await this.#begin()
      const packs = new Set([...this.entries.keys(), ...(await this.files.list())])
      for (const pack of [...packs].sort((a, b) => a - b)) await this.#replay((this.#lastPack = pack))
      await this.#flush().catch(ignoreDiskError)
    } catch (error) {
      throw this.#explain(error)
    }
  }

  /** The next start makes up for a failure here. */
  async close(): Promise<void> {
    await this.settle(this.#open?.pack).catch(() => undefined)
    await this.#open?.handle.close().catch(() => undefined)
    await this.files.closeReaders()
  }

  get areUsed(): boolean {
    return this.#areUsed
  }

  /** Lists the packs that are not as the store has left them, and those that it does not know. */
  async listChanged(): Promise<number[]> {
    const listed = await this.files.list()
    if (!this.#areUsed && listed.length > 0) await this.#turn.run(() => this.#begin())
    const packs = this.areUsed ? new Set([...this.entries.keys(), ...listed]) : []
    // The open pack grows during a turn.
    return this.#turn.run(async () => [...packs].filter((pack) => this.hasChanged(pack)))
  }

  /** A copy keeps the time of modification, so the return of a damaged pack shows only in the time of change. */
  hasChanged(pack: number): boolean {
    if (pack === this.#open?.pack) return !this.#isIntact(this.#open)
    const [entry, now] = [this.entries.get(pack), this.files.stamp(pack)]
    return (entry?.hasLost ? [0, 1, 2] : [0, 1]).some((at) => entry?.stamp?.[at] !== now[at])
  }

  /** The note reaches the index with the deletion of the block's row. */
  noteLoss(pack: number): void {
    if (this.entries.has(pack)) this.#edit(pack).hasLost = true
  }

  get totals(): Totals {
    const { bytes, blocks } = this.index.totals
    return { bytes: bytes + this.#pendingTotals.bytes, blocks: blocks + this.#pendingTotals.blocks }
  }

  async row(key: Uint8Array): Promise<Row | undefined> {
    return this.#pending.get(keyOf(key))?.row ?? (await this.index.row(key))
  }

  /** Reads a block with as few lookups as possible. @returns the bytes of a small one (null if damaged), or else the row */
  async read(key: Uint8Array): Promise<{ small?: Uint8Array | null; row?: Row | undefined }> {
    const small = this.#areUsed ? undefined : await this.index.packed(key)
    if (small != null) return { small }
    const row = await this.row(key)
    return row?.packed === true ? { small: (await this.readSmall(key, row)) ?? null } : { row }
  }

  readSmall(key: Uint8Array, { place, bytes }: Row): Promise<Uint8Array | undefined | null> {
    return place === undefined ? this.index.packed(key) : this.files.read(place, bytes)
  }

  /** As that of the index. It writes nothing, because a collection must list a full disk. */
  async list(after: Uint8Array | undefined, limit: number): Promise<{ key: Uint8Array; row: Row }[]> {
    const pending = [...this.#pending]
    const listed = await this.index.list(after, limit)
    if (pending.length === 0) return listed
    const [first, last] = [after, listed[limit - 1]?.key].map((key) => key && keyOf(key))
    const page = new Map(listed.map((one) => [keyOf(one.key), one]))
    for (const [text, { key, row }] of pending)
      if (text > (first ?? '') && text <= (last ?? text)) page.set(text, { key, row: row! })
    return [...page.values()].sort((a, b) => Buffer.compare(a.key, b.key)).slice(0, limit)
  }

  /**
   * As that of the index. A change with bytes must come alone, and an empty commit syncs the deferred blocks. The caller
   * must hold the turn of each block.
   */
  commit(changes: readonly Change[], onAccepted?: () => void): Promise<void> {
    if (!this.#concernsPacks(changes)) return this.index.commit(changes, { onAccepted })
    const job = { changes, onAccepted, ...Promise.withResolvers<void>() }
    if (this.#jobs.push(job) === 1) void this.#turn.run(() => this.#runJobs(this.#jobs.splice(0)))
    return job.promise
  }

  /** Seals a pack and brings the index up to date. @returns the entry of the pack as it is on the disk */
  settle(pack: number | undefined, fields?: Partial<PackEntry>): Promise<PackEntry | undefined> {
    return this.#turn.run(async () => {
      if (pack === this.#open?.pack) await this.#seal()
      if (fields !== undefined) Object.assign(this.#edit(pack!), fields)
      await this.#flush()
      return structuredClone(this.entries.get(pack!))
    })
  }

  /**
   * Removes a pack if the index on the disk counts no block in it. The caller must have read the pack.
   *
   * @returns whether it did
   */
  async removeIfEmpty(pack: number): Promise<boolean> {
    const entry = await this.settle(pack)
    if (entry?.live !== 0 || entry.unread.length > 0 || this.hasChanged(pack)) return false
    if (entry.stamp?.length) await this.files.remove(pack)
    await this.#turn.run(async () => this.entries.delete(pack) && this.#changedPacks.add(pack))
    return true
  }

  #concernsPacks(changes: readonly Change[]): boolean {
    const isPut = changes[0]?.bytes !== undefined
    if (this.#areUsed)
      return isPut || changes.length === 0 || changes.some(({ row, before }) => row?.place ?? before?.place)
    const isDue = (this.index.totals.innerBytes ?? 0) >= PACKS_FROM_BYTES
    return isPut && isDue
  }

  async #begin(): Promise<void> {
    await this.index.allowPacks()
    this.#areUsed = true
  }

  /** Deletions do not share the fate of puts, because they must work on a disk that takes no more blocks. */
  async #runJobs(jobs: Job[]): Promise<void> {
    const { puts = [], others = [] } = Object.groupBy(jobs, ({ changes }) => (changes[0]?.bytes ? 'puts' : 'others'))
    try {
      while (puts.length > 0) for (const job of puts.splice(0, await this.#append(puts))) job.resolve()
    } catch (error) {
      for (const job of puts) job.reject(this.#explain(error))
    }
    try {
      const changes = others.flatMap((job) => job.changes)
      if (others.length > 0) await (changes.length > 0 ? this.#flush(changes) : this.#sync())
      for (const job of others) job.resolve()
    } catch (error) {
      for (const job of others) job.reject(this.#explain(error))
    }
  }

  /** Writes the first puts that fit into one pack. @returns their number */
  async #append(puts: readonly Job[]): Promise<number> {
    const open = await this.#prepare()
    const [parts, placed] = [[] as Uint8Array[], [] as Change[]]
    let [offset, mustSync] = [open.bytes, false]
    for (const { changes } of puts) {
      if (offset >= FULL.bytes || open.records + placed.length >= FULL.records) break
      const { key, row, before, bytes, isDeferred } = changes[0]!
      const header = encodeHeader(row!.codecs[0] ?? raw.code, key, bytes!.length, { pack: open.pack, offset })
      const place = { pack: open.pack, offset: offset + header.length }
      parts.push(header, bytes!)
      // The key may be a view of a large message, which must not stay in memory.
      placed.push({ key: new Uint8Array(key), before, row: { ...row!, place } })
      offset = place.offset + bytes!.length
      mustSync ||= isDeferred !== true
    }
    await writeAt(open.handle, Buffer.concat(parts), open.bytes)
    open.bytes = offset
    open.records += placed.length
    if (mustSync) await this.#sync()
    this.#edit(open.pack).indexed = offset
    for (const [at, change] of placed.entries()) {
      puts[at]!.onAccepted?.()
      this.#stage(change)
    }
    return placed.length
  }

  /** Begins a new pack if the open one is full, has gone, or ends in a failed write. */
  async #prepare(): Promise<OpenPack> {
    if (this.#failedSync !== undefined) throw this.#failedSync
    let open = this.#open
    if (!open || open.bytes >= FULL.bytes || open.records >= FULL.records || !this.#isIntact(open)) {
      await this.#begin()
      await this.#seal()
      const byTime = Math.min(Math.floor((this.#now() - NUMBERS.fromMs) / NUMBERS.stepMs), NUMBERS.highest)
      let pack = Math.max(this.#lastPack + 1, byTime)
      while (this.entries.has(pack) || this.files.stat(pack) !== undefined) pack += 1
      const handle = await this.files.create((this.#lastPack = pack))
      open = this.#open = { pack, handle, inode: this.files.stat(pack)?.ino, bytes: 0, syncedBytes: 0, records: 0 }
      this.#edit(pack)
    }
    // The index learns of a pack before its first block, so that a start misses a pack that has gone.
    if (open.bytes === 0 || this.#pending.size >= MAX_PENDING_ROWS || this.#isInDoubt) await this.#flush()
    return open
  }

  #isIntact({ pack, inode, bytes }: OpenPack): boolean {
    const stats = this.files.stat(pack)
    return stats?.size === bytes && stats.ino === inode
  }

  async #seal(): Promise<void> {
    const open = this.#open
    if (open === undefined) return
    await this.#sync()
    const [entry, stats] = [this.#edit(open.pack), this.files.stat(open.pack)]
    entry.dead += Math.max(0, (stats?.size ?? 0) - open.bytes)
    // No file has a stamp without a time, so a pack that was cut, replaced or perhaps mended in place is reviewed.
    const isOwn = stats !== undefined && stats.ino === open.inode && stats.size >= open.bytes && !entry.hasLost
    entry.stamp = isOwn ? this.files.stamp(open.pack) : [open.bytes]
    entry.indexed = this.#open = undefined
    await open.handle.close()
  }

  async #sync(): Promise<void> {
    if (this.#failedSync !== undefined) throw this.#failedSync
    const open = this.#open
    if (open === undefined || open.syncedBytes === open.bytes) return
    try {
      await open.handle.datasync().catch(syncFailed)
      open.syncedBytes = open.bytes
    } catch (error) {
      this.#failedSync = error
      // The next start would read these blocks from the kernel's cache, although the disk may lack them.
      await open.handle.truncate(open.syncedBytes).catch(() => undefined)
      throw error
    }
  }

  #stage(change: Change): void {
    merge(this.#pending, change)
    this.#pendingTotals = counted(this.#pendingTotals, change)
    this.#count(change, 1)
  }

  /** @param sign - -1 takes the change back */
  #count({ row, before }: Change, sign: 1 | -1): void {
    if (isSamePlace(row?.place, before?.place)) return
    if (row?.place !== undefined) this.#edit(row.place.pack).live += sign * weigh(row.bytes)
    if (before?.place === undefined || !this.entries.has(before.place.pack)) return
    const entry = this.#edit(before.place.pack)
    entry.live -= sign * weigh(before.bytes)
    entry.dead += sign * weigh(before.bytes)
  }

  #edit(pack: number): PackEntry {
    if (!this.entries.has(pack)) this.entries.set(pack, { live: 0, dead: 0, erased: 0, indexed: 0, unread: [] })
    this.#changedPacks.add(pack)
    return this.entries.get(pack)!
  }

  /** Writes the waiting rows, these changes and the entries of their packs to the index. */
  async #flush(changes: readonly Change[] = []): Promise<void> {
    if (changes.length === 0 && this.#changedPacks.size === 0) return
    await this.#sync()
    const [batch, pendingTotals] = [new Map(this.#pending), this.#pendingTotals]
    for (const change of changes) {
      merge(batch, change)
      this.#count(change, 1)
    }
    try {
      await this.index.commit([...batch.values()], {
        packs: Array.from(this.#changedPacks, (pack) => [pack, this.entries.get(pack)]),
        isRepeated: this.#isInDoubt,
        onAccepted: () => (this.#pendingTotals = NOTHING),
      })
    } catch (error) {
      for (const change of changes) this.#count(change, -1)
      // The next batch restores these rows, so that they agree with the entries again.
      for (const { key, before } of changes) if (before?.place) merge(this.#pending, { key, row: before, before })
      this.#pendingTotals = pendingTotals
      this.#isInDoubt = true
      throw error
    }
    this.#isInDoubt = false
    this.#pending.clear()
    this.#changedPacks.clear()
  }

  async #replay(pack: number): Promise<void> {
    const known = this.entries.get(pack)
    if (known !== undefined && known.indexed === undefined && known.stamp === undefined) {
      // An earlier release has sealed it, and has recorded only the weight of its records.
      const [stamp, bytes] = [this.files.stamp(pack), known.live + known.dead]
      this.#edit(pack).stamp = stamp[0] === bytes ? stamp : [bytes]
    }
    if (known !== undefined && known.indexed === undefined && known.unread.length === 0) return
    const [entry, stamp] = [this.#edit(pack), this.files.stamp(pack)]
    const { file, isWhole } = await this.files.readAll(pack)
    const ranges: Range[] = entry.indexed === undefined ? entry.unread : [[entry.indexed, Number.MAX_SAFE_INTEGER]]
    const records = (await Promise.all(ranges.map((range) => findRecords(pack, file, range)))).flat()
    // After a kill, they may be only in the kernel's cache.
    if (records.length > 0) await this.files.settle(pack)
    for (const { cid, bytes, place } of records) {
      const [key, before] = [cid.multihash.bytes, await this.row(cid.multihash.bytes)]
      const row = { bytes: bytes.length, packed: true, codecs: before?.codecs ?? [cid.code], place }
      // A later copy has replaced a damaged one, or was moved here.
      if (!isSamePlace(before?.place, place)) this.#stage({ key, row, before })
      // A review keeps the rows of what it could not read, and their count.
      else if (entry.indexed !== undefined) entry.live += weigh(bytes.length)
    }
    const found = records.map(({ range }) => range)
    const gaps = ranges.flatMap((range) => findGaps(range, found))
    const lostBytes = gaps.reduce((sum, gap) => sum + file.subarray(...gap).length, 0)
    // A torn write looks like damage to an acknowledged one, so the pins are compared with the store.
    if (entry.indexed !== undefined && (lostBytes > 0 || !isWhole)) await this.index.setUnchecked(true)
    if (entry.indexed !== undefined) entry.stamp = isWhole && file.length >= entry.indexed ? stamp : [entry.indexed]
    Object.assign(
      entry,
      { indexed: undefined },
      isWhole ? { unread: [], dead: entry.dead + lostBytes } : { unread: gaps },
    )
    await this.#flush()
  }

  #explain(error: unknown): Error {
    return storageError(error, this.files.directory, 'content.path')
  }
}

/** Adds a change to a batch, in which `before` remains the row that the index has. */
function merge(batch: Map<string, Change>, change: Change): void {
  const key = keyOf(change.key)
  batch.set(key, { ...change, before: (batch.get(key) ?? change).before })
}
