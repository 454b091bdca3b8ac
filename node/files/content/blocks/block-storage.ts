import type { CID } from 'multiformats/cid'
import type { MultihashDigest } from 'multiformats/hashes/interface'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { freeBuffer, isPooled } from '../../../base/host/block-buffers.ts'
import { afterTrial } from '../../../base/host/trial.ts'
import { MAX_BLOCK_BYTES } from '../constants.ts'
import type { BlockIndex, State, Totals } from './block-index.ts'
import { DiskRoom } from '../../../base/storage/disk-room.ts'
import { FreshBlocks } from './fresh-blocks.ts'
import { matches } from './hashes.ts'
import { hasOwnChecksum, isLarge } from './large-records.ts'
import { compareWithLastRun, nameRun } from './last-run.ts'
import { migrateFiles } from './migrate-files.ts'
import { OldFiles } from './old-files.ts'
import type { Block, BlockStoreInit, StoreOptions } from './options.ts'
import { PackFiles } from './pack-files.ts'
import { Packs } from './packs.ts'
import { RecentRows } from './recent-rows.ts'
import { reclaimPacks, type ReclaimOptions } from './reclaim.ts'
import { absent, closed, damaged, ignoreDiskError, isDiskError, unreadable } from './refusals.ts'
import type { Row } from './row.ts'
import { allEnded, RunWriter, type NewBlock } from './run-writer.ts'
import { openIndex, takeStrayTables } from './salvage-index.ts'
import { StoreCheck } from './store-check.ts'
import { StoreDirectory } from './store-directory.ts'
import { StrayFiles } from './stray-files.ts'
import { UnreadableBlocks } from './unreadable-blocks.ts'

/** No block has this key in the queue. */
const RECLAIMING = ''

type Check = 'hash' | 'checksum'

/**
 * Keeps the packs, the old files and the index consistent. All changes to one block are serialised.
 *
 * An old file without a row is indexed after `open`, in the background or on request, and then all old files move into
 * packs. A row whose file or record is gone is removed, and is made again when they return.
 *
 * A block is deleted only after its bytes were read and found wrong. After any other failure it is left where it is.
 */
export class BlockStorage {
  readonly fresh = new FreshBlocks()
  readonly check: StoreCheck
  /** The last run has crashed, so blocks may be lost without a trace. The caller resets this after its check. */
  isUnsure = false
  readonly #init: BlockStoreInit
  readonly #strays: StrayFiles
  #closing = new AbortController()
  readonly #directory: StoreDirectory
  readonly #files: OldFiles
  readonly #room: DiskRoom
  readonly #writer: RunWriter
  readonly #queue = new KeyedLock()
  readonly #recent = new RecentRows()
  readonly #unreadable = new UnreadableBlocks()
  /** Counts the failed writes since a probe last succeeded. */
  #failedWrites = 0
  #packs: Packs | undefined
  #state: State = 'closed'
  #adopting: Promise<void> | undefined
  #migrating: Promise<unknown> = Promise.resolve()
  /** Counts the blocks that were put without a sync, and how many of them are known to be synced. */
  readonly #deferred = { written: 0, synced: 0 }
  #failed: CodedError | undefined

  constructor(init: BlockStoreInit) {
    this.#init = init
    this.#directory = new StoreDirectory(init.path)
    this.#files = new OldFiles(init.path)
    const hint = `free some space, for example with ${kairos('repo gc')}, or choose another place with content.path in the configuration`
    this.#room = new DiskRoom({ path: init.path, writer: 'content', hint, look: () => this.#directory.free() })
    this.#writer = new RunWriter({
      packs: () => this.#opened(),
      room: this.#room,
      quotaBytes: init.quotaBytes,
      onCommitted: (cid, row, isDeferred) => {
        if (isDeferred) this.#deferred.written += 1
        this.#remember(cid.multihash, row)
        if (isLarge(row.bytes)) this.fresh.add(cid, row.bytes)
      },
      onFailed: () => (this.#failedWrites += 1),
    })
    const pinnedBytes = async (cid: CID) => init.pinnedBytes?.(cid)
    const parts = { files: this.#files, packs: () => this.#opened(), onReturned: (cid: CID) => this.#returned(cid) }
    this.#strays = new StrayFiles({
      ...parts,
      pinnedBytes,
      inTurn: (multihash, task) => this.#queue.run(textOf(multihash), undefined, task),
      isSound: async (cid) => (await this.#sound(cid, 'hash').catch(ignoreDiskError)) != null,
    })
    this.check = new StoreCheck({
      ...parts,
      lock: (cids, task) => this.#write(cids, task),
      isPinned: async (cid) => (await pinnedBytes(cid)) !== undefined,
      isStoredAs: (cid, row, bytes) => this.#isStoredAs(cid, row, bytes),
      examine: (cid) => this.#read(cid, 'checksum').catch(() => undefined),
      onGone: (cids) => {
        const cause = damaged(cids[0]!)
        for (const cid of cids) if (!this.#unreadable.delete(textOf(cid.multihash))) init.onDamaged?.(cid, cause)
      },
      isBusy: () => this.#queue.isBusy(RECLAIMING),
      exclusively: (outer, task) => this.#exclusively(outer, task),
    })
  }

  async open(): Promise<void> {
    this.#closing = new AbortController()
    await this.#directory.open()
    // Until the index is open, a failure is thrown.
    const onFatal = (error: CodedError): void => this.#packs && this.#fail(error)
    const canReopen = (): Promise<boolean> => this.#room.isEnoughToReopen()
    const index = await openIndex(this.#init, { onFatal, canReopen })
    const packs = new Packs(new PackFiles(this.#init.path, this.#directory.cache), index, this.#init.now)
    try {
      const left = await index.state()
      const found = left === undefined ? 'changed' : await compareWithLastRun(index, this.#files, this.#init.witness)
      if (found === 'changed') await index.setUnchecked(true)
      this.isUnsure = found === 'unknown'
      this.#strays.isScanned = left === 'closed' && found === 'same'
      this.#state = found === 'changed' || left === 'adopting' ? 'adopting' : 'open'
      await nameRun((name) => index.setState(this.#state, { name }), this.#init.witness)
      const unindexed = left === undefined ? await packs.files.list() : []
      if (unindexed.length > 0) this.#init.onIndexLost?.(unindexed.length)
      await packs.open()
      this.#packs = packs
      await this.check.reviewPacks(false).catch(ignoreDiskError)
      // After a failure, the tables wait for the next start.
      await takeStrayTables(this.#init, (cid, bytes) => this.put([{ cid, bytes }])).catch(() => undefined)
    } catch (error) {
      this.#packs = undefined
      await index.close()
      throw error
    }
    if (!this.#strays.areNone) this.#adopt().catch(() => undefined)
    await afterTrial(async () => this.#migrate())
  }

  /** @param isUnchecked - whether the next start must compare the pins with the store */
  async close(isUnchecked?: boolean): Promise<void> {
    const packs = this.#packs
    if (packs === undefined) return
    const { index } = packs
    if (isUnchecked === false) isUnchecked = this.check.isSearching
    this.#state = 'closed'
    this.#closing.abort(closed())
    await this.#adopting?.catch(() => undefined)
    await this.#migrating
    await this.#queue.takeOver(RECLAIMING, closed(), async () => {}).catch(() => undefined)
    await this.#queue.idle()
    this.#packs = undefined
    await packs.close()
    if (this.#failed === undefined) await this.#noteStop(index, isUnchecked).catch(() => undefined)
    await index.close()
  }

  async #noteStop(index: BlockIndex, isUnchecked: boolean | undefined): Promise<void> {
    if (isUnchecked !== undefined && isUnchecked !== (await index.isUnchecked())) await index.setUnchecked(isUnchecked)
    const isComplete = this.#strays.areNone && !this.isUnsure
    const state = this.#strays.areNone ? 'closed' : ((await index.state()) ?? 'adopting')
    const run = isComplete ? { directories: this.#files.stampDirectories() } : {}
    await nameRun((name) => index.setState(state, { name, ...run }), this.#init.witness)
  }

  get index(): BlockIndex {
    return this.#opened().index
  }

  /** Indexes the files and the records that somebody has put back. */
  async takeBack(signal: AbortSignal, readsUnchangedPacks: boolean): Promise<void> {
    await this.check.reviewPacks(readsUnchangedPacks, signal)
    await this.#strays.scan(signal)
  }

  get totals(): Readonly<Totals> {
    return this.#opened().totals
  }

  /** Resolves when the totals are complete. That is immediate, unless the store's files are still being indexed. */
  async counted(): Promise<void> {
    if (this.#state === 'adopting') await this.#adopt()
  }

  /** Tries the disk again if a write has failed. @throws {CodedError} why it still fails */
  async checkWrites(): Promise<void> {
    const failures = this.#failedWrites
    if (failures === 0) return
    await this.#write([], () => this.#opened().files.probe())
    this.#failedWrites -= failures
  }

  isWiped(): Promise<boolean> {
    return this.#directory.isWiped()
  }

  isUnreadable({ multihash }: CID): boolean {
    return this.#unreadable.has(textOf(multihash))
  }

  async sizeOf(cid: CID): Promise<number | undefined> {
    return (await this.#sizeOf(cid)) ?? ((await this.check.watch()) ? this.#sizeOf(cid) : undefined)
  }

  async #sizeOf(cid: CID): Promise<number | undefined> {
    const key = textOf(cid.multihash)
    if (this.#unreadable.isDue(key)) await this.#read(cid, 'hash').catch(() => undefined)
    else if (this.#unreadable.hasForgotten && !this.#unreadable.has(key))
      await this.#sound(cid, 'checksum').catch(() => this.#unreadable.add(key))
    if (this.#unreadable.has(key)) return undefined
    const recent = this.#recent.get(key)
    if (recent !== undefined) return recent.bytes
    // The last file can get its row between the read and its answer.
    const wasAdopted = this.#strays.areNone
    const row = await this.#opened().row(cid.multihash.bytes)
    if (row !== undefined) return this.check.isCutOff(row) ? undefined : row.bytes
    return wasAdopted ? undefined : this.#strays.sizeOf(cid).catch(ignoreDiskError)
  }

  list(after: Uint8Array | undefined, limit: number): Promise<{ key: Uint8Array; row: Row }[]> {
    return this.#opened().list(after, limit)
  }

  /** @param blocks - must be distinct. Some of them may be stored after a failure. */
  put(blocks: readonly Block[], options: StoreOptions = {}): Promise<void> {
    const cids = blocks.map(({ cid }) => cid)
    return this.#write(cids, async () => {
      const found = await allEnded(blocks.map((block) => this.#unlessStored(block, options)))
      const lacking = found.filter((block) => block !== undefined)
      if (lacking.length > 0) await this.#store(lacking, options.isDeferred === true)
    })
  }

  /** @param check - with `checksum`, a large block that matches its stored checksum is not hashed
   * @returns memory that may be pooled */
  get(cid: CID, check: Check = 'hash'): Promise<Uint8Array> {
    return this.#read(cid, check).catch(async (error: unknown) =>
      codeOf(error) === 'E_CONTENT_NOT_FOUND' && (await this.check.watch())
        ? this.#read(cid, check)
        : Promise.reject(error),
    )
  }

  async #read(cid: CID, check: Check): Promise<Uint8Array> {
    const key = textOf(cid.multihash)
    const bytes = this.#unreadable.has(key) ? undefined : await this.#sound(cid, check).catch(ignoreDiskError)
    return bytes ?? this.#queue.run(key, undefined, () => this.#examine(cid))
  }

  /** One batch for all. @param cids - must be distinct blocks. @returns the bytes that this frees outside the packs */
  deleteAll(cids: readonly CID[]): Promise<number> {
    const findStored = async () => {
      const found = await Promise.all(
        cids.map(async ({ multihash }) => ({ multihash, row: await this.#row(multihash) })),
      )
      return found.flatMap(({ multihash, row }) => (row === undefined ? [] : [{ multihash, row }]))
    }
    return this.#write(cids, async () => {
      return this.#discard(await findStored()).catch(async (error: unknown) => {
        if (codeOf(error) !== 'E_DISK_FULL') throw error
        // The index needs room to note a deletion. The failed commit may have reached it, so the rows are read again.
        await this.#init.useReserve?.()
        return this.#discard(await findStored())
      })
    })
  }

  reclaim(options: ReclaimOptions): Promise<boolean> {
    return this.#exclusively(options.signal, async (signal) => {
      await reclaimPacks(this.check.keeper, { ...options, signal })
      return this.#opened().index.compact(options.isThorough, signal)
    })
  }

  #exclusively<T>(outer: AbortSignal | undefined, task: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (this.#closing.signal.aborted) return Promise.reject(closed())
    return this.#queue.run(RECLAIMING, outer, (signal) => this.#write([], () => task(signal)))
  }

  #returned(cid: CID): void {
    this.#recent.delete(textOf(cid.multihash))
    this.#unreadable.delete(textOf(cid.multihash))
    this.#init.onStored(cid)
    this.#init.onReturned?.(cid)
  }

  #opened(): Packs {
    if (this.#packs === undefined) throw closed()
    return this.#packs
  }

  #write<T>(cids: readonly Pick<CID, 'multihash'>[], task: () => Promise<T>): Promise<T> {
    const keys = cids.map(({ multihash }) => textOf(multihash))
    return this.#queue.run(keys, undefined, async () => {
      if (this.#failed !== undefined) throw this.#failed
      try {
        return await task()
      } catch (error) {
        if (error instanceof CodedError && error.code === 'E_STORAGE_SYNC') this.#fail(error)
        throw error
      }
    })
  }

  #fail(error: CodedError): void {
    if (this.#failed !== undefined) return
    this.#failed = error
    this.#init.onFatal?.(error)
  }

  async #unlessStored({ cid, bytes }: Block, { isDeferred, isJustRead }: StoreOptions): Promise<NewBlock | undefined> {
    const key = textOf(cid.multihash)
    const known = this.#recent.get(key) ?? (await this.#row(cid.multihash))
    const isReadable = known !== undefined && !this.#unreadable.has(key)
    if (!isReadable || !(isJustRead === true || (await this.#isStoredAs(cid, known, bytes))))
      return { cid, bytes, known }
    return void (await this.#reuse(cid, known, isDeferred === true))
  }

  async #store(blocks: readonly NewBlock[], isDeferred: boolean): Promise<void> {
    const stored: NewBlock[] = []
    await this.#writer.write(blocks, isDeferred, stored).finally(() => this.#report(stored))
  }

  async #report(blocks: readonly NewBlock[]): Promise<void> {
    for (const { cid, known } of blocks) {
      // A disk that takes writes but cannot read them has not repaired anything.
      if (known !== undefined)
        await this.#sound(cid, 'checksum').catch((error: unknown) => {
          this.#failedWrites += 1
          throw error
        })
      if (known?.packed === false) await this.#files.remove(cid.multihash).catch(() => (this.#strays.mayAppear = true))
      const wasUnreadable = this.#unreadable.delete(textOf(cid.multihash))
      if (known !== undefined && !wasUnreadable) this.#init.onReplaced?.(cid)
      this.#init.onStored(cid)
    }
  }

  /** A writer may delete its own copy next, so a damaged block is replaced instead of being taken for the new one. */
  async #isStoredAs({ multihash }: CID, row: Row, bytes: Uint8Array): Promise<boolean> {
    if (row.bytes !== bytes.byteLength) return false
    const reading = row.packed ? this.#opened().readAt(multihash.bytes, row) : this.#files.read(multihash)
    const stored = await reading.catch(() => undefined)
    const isSame = stored != null && Buffer.compare(stored, bytes) === 0
    if (stored != null && isPooled(stored)) freeBuffer(stored)
    return isSame
  }

  /** The stored copy may not be synced yet, and this caller may depend on it. */
  async #reuse(cid: CID, row: Row, isDeferred: boolean): Promise<void> {
    await this.#learn(cid, row)
    const { written, synced } = this.#deferred
    if (isDeferred || written === synced) return
    await this.#opened().commit([])
    this.#deferred.synced = Math.max(written, this.#deferred.synced)
  }

  async #learn(cid: CID, row: Row): Promise<void> {
    if (row.codecs.includes(cid.code)) return
    const more = { ...row, codecs: [...row.codecs, cid.code] }
    await this.#opened().commit([{ key: cid.multihash.bytes, row: more, before: row }])
    this.#remember(cid.multihash, more)
  }

  /** A block in a pack can move, and the packs have their own recent rows. */
  #remember(multihash: MultihashDigest, row: Row): void {
    if (this.#opened().areUsed) this.#recent.delete(textOf(multihash))
    else this.#recent.set(textOf(multihash), row)
  }

  /** @returns the block; undefined if it is not here, and null if it is damaged */
  async #sound(cid: CID, check: Check): Promise<Uint8Array | undefined | null> {
    const { bytes: packed, row } = await this.#opened().read(cid.multihash.bytes)
    const bytes = row === undefined ? packed : await this.#files.read(cid.multihash)
    if (bytes == null) return bytes
    // An oversized block has bypassed `put`, and sending it would hang bitswap. The setting applies only to new blocks.
    if (bytes.length > MAX_BLOCK_BYTES) return null
    if (check === 'checksum' && hasOwnChecksum(cid.multihash.bytes, bytes)) return bytes
    return (await matches(cid, bytes)) ? bytes : null
  }

  /**
   * Rechecks the block while nobody else writes or removes it, so that only one of many readers removes a damaged
   * block.
   */
  async #examine(cid: CID): Promise<Uint8Array> {
    const key = textOf(cid.multihash)
    const [isReported, begunMs] = [this.#unreadable.has(key), performance.now()]
    const found = await this.#readOrDiscard(cid).catch((error: unknown) => {
      if (!isDiskError(error)) throw error
      this.#unreadable.add(key, performance.now() - begunMs)
      return unreadable(cid, error)
    })
    if (found instanceof CodedError) {
      if (!isReported) this.#init.onDamaged?.(cid, found)
      throw found
    }
    this.#unreadable.delete(key)
    if (found === undefined) throw absent(cid)
    if (isReported) this.#init.onStored(cid)
    return found
  }

  async #readOrDiscard(cid: CID): Promise<Uint8Array | CodedError | undefined> {
    const { multihash } = cid
    const row = await this.#row(multihash)
    if (row === undefined) return undefined
    const bytes = await this.#sound(cid, 'hash')
    if (bytes != null) return bytes
    // The file may come back with its directory, with its drive or from a copy, and is then indexed again.
    this.#strays.mayAppear ||= !row.packed
    if (row.place !== undefined) this.check.noteLoss(row.place.pack)
    if (!row.packed && (await this.#files.isDirectoryGone(multihash))) this.#init.onDirectoryGone?.()
    await this.#discard([{ multihash, row }], { keepsFiles: bytes === undefined })
    return damaged(cid)
  }

  /**
   * Removes the row first. A crash then leaves only a file without a row, from a removal that was never acknowledged.
   */
  async #discard(
    blocks: readonly { multihash: MultihashDigest; row: Row }[],
    { keepsFiles = false } = {},
  ): Promise<number> {
    for (const { multihash } of blocks) {
      this.#recent.delete(textOf(multihash))
      this.fresh.delete(multihash.bytes)
    }
    await this.#opened().commit(
      blocks.map(({ multihash, row }) => ({ key: multihash.bytes, row: undefined, before: row })),
    )
    const areFreed = await Promise.all(
      blocks.map(({ multihash, row }) => (row.packed ? !row.place : !keepsFiles && this.#files.remove(multihash))),
    )
    for (const { multihash } of blocks) this.#unreadable.delete(textOf(multihash))
    return blocks.reduce((sum, { row }, at) => sum + (areFreed[at] ? row.bytes : 0), 0)
  }

  /** Must be called only during the block's turn. */
  #row(multihash: MultihashDigest): Promise<Row | undefined> {
    return this.#strays.areNone ? this.#opened().row(multihash.bytes) : this.#strays.adopt(multihash)
  }

  /** After a failure, the next start goes on. */
  #migrate(): void {
    const { signal } = this.#closing
    const migrate = async (): Promise<void> => {
      if (signal.aborted) return
      await this.counted()
      const { packs, lock } = this.check.keeper
      const read = (cid: CID) => this.#read(cid, 'hash').catch(() => undefined)
      const adopt = (multihash: MultihashDigest) => this.#strays.adopt(multihash)
      await migrateFiles({ path: this.#init.path, files: this.#files, packs, lock, read, adopt }, signal)
    }
    this.#migrating = this.#migrating.then(migrate).catch((error: unknown) => {
      // A file may be left beside its block's record, and must go when the block is deleted.
      this.#strays.mayAppear = true
      if (!signal.aborted) this.#init.onMigrationFailed?.(error)
    })
  }

  /** Gives each file a row; tried again by the next caller when it fails. */
  #adopt(): Promise<void> {
    this.#adopting ??= this.#adoptAll().finally(() => (this.#adopting = undefined))
    return this.#adopting
  }

  async #adoptAll(): Promise<void> {
    await this.#strays.scan(this.#closing.signal)
    if (this.#state !== 'adopting') return
    await this.#opened().index.setState('open')
    this.#state = 'open'
  }
}

function textOf({ bytes }: MultihashDigest): string {
  return keyOf(bytes)
}
