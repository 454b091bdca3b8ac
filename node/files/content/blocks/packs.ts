import { existsSync } from 'node:fs'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { storageError } from '../../../base/storage/storage-error.ts'
import { counted, type BlockIndex, type Change, type PackEntry, type Totals } from './block-index.ts'
import { isLarge, isPaged } from './large-records.ts'
import { OpenPack, type PackKind } from './open-pack.ts'
import type { PackFiles } from './pack-files.ts'
import type { Range } from './pack-format.ts'
import { scanHeaders, scanPack, type Scan } from './pack-scan.ts'
import { PackWriter, type PackLedger } from './pack-writer.ts'
import { ignoreDiskError } from './refusals.ts'
import { isSamePlace, type Row } from './row.ts'

/** The index holds this much of small blocks cheaply. */
const PACKS_FROM_BYTES = 8_388_608
const MAX_PENDING_ROWS = 1024
/** Packs are numbered by the tenths of a second since 2026, as long as a name of ten digits has room for that. */
const NUMBERS = { fromMs: Date.UTC(2026, 0), stepMs: 100, highest: 9e9 }
/** No more packs of large blocks than these can have been unsynced at a crash. */
const MAX_OPEN_PACKS = 3
const NOTHING: Totals = { bytes: 0, blocks: 0 }

/** A block counts with a usual header, so that an empty one keeps its pack too. Padding counts neither as live nor as dead. */
export const weigh = (blockBytes: number): number => blockBytes + 48

interface Job extends PromiseWithResolvers<void> {
  changes: readonly Change[]
}

/**
 * Stands before the index, and appends blocks to packs, where LevelDB's compactions do not rewrite them.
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
  readonly #creating = new Semaphore(1)
  readonly #jobs: Job[] = []
  readonly #writers: Record<PackKind, PackWriter>
  readonly #unsealed = new Map<number, OpenPack>()
  readonly #pending = new Map<string, Change>()
  readonly #changedPacks = new Set<number>()
  #pendingTotals = NOTHING
  #areUsed = false
  #lastPack = 0
  /** The last batch has failed, and may or may not be in the index. */
  #isInDoubt = false

  constructor(files: PackFiles, index: BlockIndex, now = () => 0) {
    this.#now = now
    this.files = files
    this.index = index
    const ledger: PackLedger = {
      create: (kind) => this.#create(kind),
      catchUp: () =>
        this.#pending.size >= MAX_PENDING_ROWS || this.#isInDoubt ? this.#turn.run(() => this.#flush()) : undefined,
      accept: (...batch) => this.#turn.run(async () => this.#accept(...batch)),
      seal: (open) => (open.sealed ??= this.#seal(open)),
    }
    this.#writers = { small: new PackWriter('small', ledger), large: new PackWriter('large', ledger) }
  }

  /** Indexes the end of the pack that was open at a crash, and all packs if the index is new. */
  async open(): Promise<void> {
    for await (const [pack, entry] of this.index.packEntries()) this.entries.set(pack, entry)
    if (this.entries.size === 0 && !existsSync(this.files.directory)) return
    try {
      await this.#begin()
      const packs = [...new Set([...this.entries.keys(), ...(await this.files.list())])].sort((a, b) => a - b)
      const newest = await this.#findNewestLarge(packs.filter((pack) => !this.entries.has(pack)))
      for (const pack of packs) await this.#replay((this.#lastPack = pack), newest.has(pack))
      await this.#flush().catch(ignoreDiskError)
    } catch (error) {
      throw this.#explain(error)
    }
  }

  /** The next start makes up for a failure here. */
  async close(): Promise<void> {
    await Promise.all(Object.values(this.#writers).map((writer) => writer.idle()))
    await Promise.allSettled(this.#unsealed.values().map((open) => (open.sealed ??= this.#seal(open))))
    await this.#turn.run(() => this.#flush()).catch(() => undefined)
    await Promise.allSettled(this.#unsealed.values().map((open) => open.close()))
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
    // A pack that is being made has no entry yet.
    return this.#creating.run(async () => [...packs].filter((pack) => this.hasChanged(pack)))
  }

  /** A copy keeps the time of modification, so the return of a damaged pack shows only in the time of change. */
  hasChanged(pack: number): boolean {
    if (this.#unsealed.has(pack)) return !this.#unsealed.get(pack)!.isIntact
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

  /** Reads a block with as few lookups as possible. @returns its bytes (null if damaged), or the row of a file */
  async read(key: Uint8Array): Promise<{ bytes?: Uint8Array | null; row?: Row | undefined }> {
    const small = this.#areUsed ? undefined : await this.index.packed(key)
    if (small != null) return { bytes: small }
    const row = await this.row(key)
    return row?.packed === true ? { bytes: (await this.readAt(key, row)) ?? null } : { row }
  }

  /** @returns memory that may be pooled */
  readAt(key: Uint8Array, { place, bytes }: Row): Promise<Uint8Array | undefined | null> {
    if (place === undefined) return this.index.packed(key)
    const reading = isPaged(place, bytes)
      ? this.files.readLarge(place, bytes, keyOf(key))
      : this.files.read(place, bytes)
    return reading.catch((error: unknown) => {
      // The block's repair must not go into a pack that cannot be read. A failed sync is reported by the next commit.
      const open = this.#unsealed.get(place.pack)
      if (open !== undefined) (open.sealed ??= this.#seal(open)).catch(() => undefined)
      throw error
    })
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
    const bytes = changes[0]?.bytes
    const done = bytes
      ? this.#writers[isLarge(bytes.length) ? 'large' : 'small'].put(changes[0]!, onAccepted)
      : this.#queue(changes)
    return done.catch((error: unknown) => Promise.reject(this.#explain(error)))
  }

  /** Seals a pack and brings the index up to date. @returns the entry of the pack as it is on the disk */
  async settle(pack: number, fields?: Partial<PackEntry>): Promise<PackEntry | undefined> {
    const open = this.#unsealed.get(pack)
    if (open !== undefined) await (open.sealed ??= this.#seal(open))
    return this.#turn.run(async () => {
      if (fields !== undefined) Object.assign(this.#edit(pack), fields)
      await this.#flush()
      return structuredClone(this.entries.get(pack))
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
    return isPut && (isLarge(changes[0]!.bytes!.length) || (this.index.totals.innerBytes ?? 0) >= PACKS_FROM_BYTES)
  }

  async #begin(): Promise<void> {
    await this.index.allowPacks()
    this.#areUsed = true
  }

  /** Deletions do not wait for puts, and they work on a disk that takes no more blocks. */
  #queue(changes: readonly Change[]): Promise<void> {
    const job = { changes, ...Promise.withResolvers<void>() }
    if (this.#jobs.push(job) === 1)
      void this.#turn.run(async () => {
        const jobs = this.#jobs.splice(0)
        const all = jobs.flatMap((one) => one.changes)
        const done = all.length > 0 ? this.#flush(all) : this.#sync()
        await Promise.all(jobs.map(({ resolve, reject }) => done.then(resolve, reject)))
      })
    return job.promise
  }

  async #create(kind: PackKind): Promise<OpenPack> {
    const open = await this.#creating.run(async () => {
      await this.#begin()
      const byTime = Math.min(Math.floor((this.#now() - NUMBERS.fromMs) / NUMBERS.stepMs), NUMBERS.highest)
      let pack = Math.max(this.#lastPack + 1, byTime)
      while (this.entries.has(pack) || this.files.stat(pack) !== undefined) pack += 1
      const handle = await this.files.create((this.#lastPack = pack))
      return this.#unsealed.getOrInsert(pack, new OpenPack(this.files, pack, handle, kind))
    })
    // If this fails, the index is in doubt, and the pack's first write tries again.
    await this.#turn.run(() => (this.#edit(open.pack), this.#flush())).catch(ignoreDiskError)
    return open
  }

  #accept(open: OpenPack, end: number, placed: readonly Change[], onAccepted: (at: number) => void): void {
    this.#edit(open.pack).indexed = open.acceptedBytes = end
    for (const [at, change] of placed.entries()) {
      onAccepted(at)
      this.#stage(change)
    }
  }

  async #seal(open: OpenPack): Promise<void> {
    await open.settled
    await open.sync(open.bytes)
    await this.#turn.run(async () => {
      const [entry, size] = [this.#edit(open.pack), open.ownSize]
      entry.dead += (size ?? open.bytes) - open.bytes
      // No file has a stamp without a time, so a pack that was cut, replaced or perhaps mended in place is reviewed.
      entry.stamp = size !== undefined && !entry.hasLost ? this.files.stamp(open.pack) : [open.bytes]
      entry.indexed = undefined
      this.#unsealed.delete(open.pack)
    })
    await open.close()
  }

  /** Syncs the deferred blocks. It fails for good once a sync has failed. */
  async #sync(): Promise<void> {
    await Promise.all(this.#unsealed.values().map((open) => open.sync(open.acceptedBytes)))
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

  async #findNewestLarge(packs: readonly number[]): Promise<Set<number>> {
    const found = new Set<number>()
    for (const pack of packs.toReversed())
      if (found.size < MAX_OPEN_PACKS && (await scanHeaders(this.files, pack))) found.add(pack)
    return found
  }

  /** @returns undefined if a block has a row already, which no unchecked copy may replace */
  async #scanNewHeaders(pack: number): Promise<Scan | undefined> {
    const scan = await scanHeaders(this.files, pack)
    const rows = await Promise.all(scan?.records.map(({ cid }) => this.row(cid.multihash.bytes)) ?? [])
    return rows.some(Boolean) ? undefined : scan
  }

  /** @param mayBeTorn - whether the blocks must be hashed even if a new index finds all their headers */
  async #replay(pack: number, mayBeTorn: boolean): Promise<void> {
    const known = this.entries.get(pack)
    if (known !== undefined && known.indexed === undefined && known.stamp === undefined) {
      // An earlier release has sealed it, and has recorded only the weight of its records.
      const [stamp, bytes] = [this.files.stamp(pack), known.live + known.dead]
      this.#edit(pack).stamp = stamp[0] === bytes ? stamp : [bytes]
    }
    if (known !== undefined && known.indexed === undefined && known.unread.length === 0) return
    const [entry, stamp] = [this.#edit(pack), this.files.stamp(pack)]
    const ranges: Range[] = entry.indexed === undefined ? entry.unread : [[entry.indexed, Number.MAX_SAFE_INTEGER]]
    const headers = known === undefined && !mayBeTorn ? await this.#scanNewHeaders(pack) : undefined
    const { records, gaps, length, isWhole } = headers ?? (await scanPack(this.files, pack, ranges))
    // After a kill, they may be only in the kernel's cache.
    if (records.length > 0) await this.files.settle(pack)
    for (const { cid, size, place } of records) {
      const [key, before] = [cid.multihash.bytes, await this.row(cid.multihash.bytes)]
      const row = { bytes: size, packed: true, codecs: before?.codecs ?? [cid.code], place }
      // A later copy has replaced a damaged one, or was moved here.
      if (!isSamePlace(before?.place, place)) this.#stage({ key, row, before })
      // A review keeps the rows of what it could not read, and their count.
      else if (entry.indexed !== undefined) entry.live += weigh(size)
    }
    const lostBytes = gaps.reduce((sum, [from, to]) => sum + Math.max(0, Math.min(to, length) - from), 0)
    // A torn write looks like damage to an acknowledged one, so the pins are compared with the store.
    if (entry.indexed !== undefined && (lostBytes > 0 || !isWhole)) await this.index.setUnchecked(true)
    if (entry.indexed !== undefined) entry.stamp = isWhole && length >= entry.indexed ? stamp : [entry.indexed]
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
