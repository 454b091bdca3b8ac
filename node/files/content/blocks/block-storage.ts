import type { CID } from 'multiformats/cid'
import type { MultihashDigest } from 'multiformats/hashes/interface'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { MAX_BLOCK_BYTES } from '../constants.ts'
import { BlockFiles } from './block-files.ts'
import type { State, Totals } from './block-index.ts'
import { checksumOf } from './checksum.ts'
import { DiskRoom } from '../../../base/storage/disk-room.ts'
import { FreshBlocks } from './fresh-blocks.ts'
import { matches } from './hashes.ts'
import { Packs } from './packs.ts'
import { pipelined } from './pipelined.ts'
import { RecentRows } from './recent-rows.ts'
import { reclaimPacks, type ReclaimOptions } from './reclaim.ts'
import { absent, closed, damaged, isDiskError, overQuota, unreadable } from './refusals.ts'
import type { Row } from './row.ts'
import { openIndex } from './salvage-index.ts'
import { UnreadableBlocks } from './unreadable-blocks.ts'

/** Smaller blocks lie together in packs or in the index, where one sync serves many. */
export const PACKED_BELOW_BYTES = 128 * 1024
const ADOPTED_AT_ONCE = 64
/** No block has this key in the queue. */
const RECLAIMING = ''

export interface BlockStoreInit {
  path: string
  /** Bytes of blocks, ≥ 0. */
  quotaBytes: number
  /** Called when a block does not fit into the quota or on the disk. @returns whether there is more room now */
  makeRoom?: () => Promise<boolean>
  /** The size limit of new blocks, at most 2 MiB. */
  maxBlockBytes: number
  /** Called once a new block can be read, not before. */
  onStored: (cid: CID) => void
  /** Called once when the disk can no longer be trusted; nothing is written after it. */
  onFatal?: (error: CodedError) => void
  /** Called for each block that was found damaged, unreadable or without its file, and is therefore no longer held. */
  onDamaged?: (cid: CID, cause: CodedError) => void
  /** Called before `onStored` when a put has replaced damage that no read had found. */
  onReplaced?: (cid: CID) => void
  /** Called when a block's whole directory or pack has gone, so that more blocks are likely to be missing. */
  onDirectoryGone?: () => void
  /** Called when `open` finds the index damaged and rebuilds it. */
  onIndexDamaged?: (error: unknown) => void
  /** Called before `open` reads all packs into a new index. */
  onIndexLost?: (packs: number) => void
}

export interface StoreOptions {
  /** A small block is synced only with the next ordinary small one. The caller must put it again after a crash. */
  isDeferred?: boolean
  /** The caller has just read or stored the block, so a stored one need not be compared with these bytes. */
  isJustRead?: boolean
}

type Check = 'hash' | 'checksum'

interface WriteOptions {
  isDeferred: boolean
  /** The row of a block that is damaged, or whose file is gone. */
  known: Row | undefined
  /** Ends the claim on the quota. */
  release: () => void
}

/**
 * Keeps the files and the index consistent. All changes to one block are serialised.
 *
 * A file without a row (after a crash, or from a store that had no index) is indexed after `open`, in the background or
 * on request. A row whose file is gone is removed by `get`.
 *
 * A block is deleted only after its bytes were read and found wrong. After any other failure it is left where it is.
 */
export class BlockStorage {
  readonly fresh = new FreshBlocks()
  readonly #init: BlockStoreInit
  readonly #files: BlockFiles
  readonly #room: DiskRoom
  readonly #queue = new KeyedLock()
  readonly #recent = new RecentRows()
  readonly #unreadable = new UnreadableBlocks()
  /** The last block whose file could not be written, until a probe in its directory succeeds. */
  #unwritten: MultihashDigest | undefined
  #packs: Packs | undefined
  #state: State = 'closed'
  #adopting: Promise<void> | undefined
  #isScanned = false
  /** A file may have been left without a row since `open`, where the scan has passed already. */
  #mayHaveStrays = false
  /** Counts the blocks that were put without a sync, and how many of them are known to be synced. */
  readonly #deferred = { written: 0, synced: 0 }
  /** Bytes of blocks that are being written and not yet counted by the index. */
  #claimed = 0
  #failed: CodedError | undefined

  constructor(init: BlockStoreInit) {
    this.#init = init
    this.#files = new BlockFiles(init.path)
    const hint =
      'free some space, also with `kairos repo gc`, or choose another place with content.path in the configuration'
    this.#room = new DiskRoom({ path: init.path, writer: 'content', hint, look: () => this.#files.free() })
  }

  async open(): Promise<void> {
    await this.#files.open()
    // Until the index is open, a failure is thrown.
    const onFatal = (error: CodedError): void => this.#packs && this.#fail(error)
    const canReopen = (): Promise<boolean> => this.#room.isEnoughToReopen()
    const index = await openIndex(this.#init.path, { onFatal, canReopen }, this.#init.onIndexDamaged)
    const packs = new Packs(this.#init.path, index)
    try {
      const left = await index.state()
      if (left === undefined) await index.setUnchecked(true)
      this.#isScanned = left === 'closed'
      this.#state = left === undefined || left === 'adopting' ? 'adopting' : 'open'
      await index.setState(this.#state)
      const unindexed = left === undefined ? await packs.files.list().catch(() => []) : []
      if (unindexed.length > 0) this.#init.onIndexLost?.(unindexed.length)
      await packs.open()
    } catch (error) {
      await index.close()
      throw error
    }
    this.#packs = packs
    if (!this.#isAdopted) this.#adopt().catch(() => undefined)
  }

  async close(): Promise<void> {
    const packs = this.#packs
    if (packs === undefined) return
    const { index } = packs
    this.#state = 'closed'
    await this.#adopting?.catch(() => undefined)
    await this.#queue.takeOver(RECLAIMING, closed(), async () => {}).catch(() => undefined)
    await this.#queue.idle()
    this.#packs = undefined
    await packs.close()
    if (this.#isAdopted && this.#failed === undefined) await index.setState('closed').catch(() => undefined)
    await index.close()
  }

  async checkIfNew(check: () => Promise<void>): Promise<void> {
    if (this.#opened().isOneMissing) this.#init.onDirectoryGone?.()
    if (!(await this.#opened().index.isUnchecked())) return
    await check()
    await this.#opened().index.setUnchecked(false)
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
    const multihash = this.#unwritten
    if (multihash === undefined) return
    await this.#write([{ multihash }], () => this.#files.probe(multihash))
    if (this.#unwritten === multihash) this.#unwritten = undefined
  }

  isWiped(): Promise<boolean> {
    return this.#files.isWiped()
  }

  isUnreadable({ multihash }: CID): boolean {
    return this.#unreadable.has(textOf(multihash))
  }

  /** Reports a block as `get` does if its file has gone, without reading a file that is there. */
  async checkPresence(cid: CID, row: Row): Promise<void> {
    if (row.packed && !this.#isCutOff(row)) return
    if (!row.packed && (await this.#files.sizeOf(cid.multihash).catch(ignoreDiskError)) === row.bytes) return
    await this.get(cid).catch(() => undefined)
  }

  #isCutOff({ place, bytes }: Row): boolean {
    return place !== undefined && (this.#opened().files.measure(place.pack) ?? 0) < place.offset + bytes
  }

  async sizeOf(cid: CID): Promise<number | undefined> {
    const { multihash } = cid
    const key = textOf(multihash)
    if (this.#unreadable.isDue(key)) await this.get(cid).catch(() => undefined)
    if (this.#unreadable.has(key)) return undefined
    const recent = this.#recent.get(key)
    if (recent !== undefined) return recent.bytes
    // The last file can get its row between the read and its answer.
    const wasAdopted = this.#isAdopted
    const row = await this.#opened().row(multihash.bytes)
    return row === undefined && !wasAdopted ? this.#files.sizeOf(multihash).catch(ignoreDiskError) : row?.bytes
  }

  list(after: Uint8Array | undefined, limit: number): Promise<{ key: Uint8Array; row: Row }[]> {
    return this.#opened().list(after, limit)
  }

  async put(cid: CID, bytes: Uint8Array, options: StoreOptions = {}): Promise<void> {
    await this.#write([cid], () => this.#store(cid, bytes, options))
  }

  /** @param check - with `checksum`, a file that matches its stored checksum is not hashed */
  async get(cid: CID, check: Check = 'hash'): Promise<Uint8Array> {
    const key = textOf(cid.multihash)
    const bytes = this.#unreadable.has(key) ? undefined : await this.#sound(cid, check).catch(ignoreDiskError)
    return bytes ?? this.#queue.run(key, undefined, () => this.#examine(cid))
  }

  delete(cid: CID): Promise<void> {
    return this.deleteAll([cid])
  }

  /** One batch for all. @param cids - must be distinct blocks */
  async deleteAll(cids: readonly CID[]): Promise<void> {
    await this.#write(cids, async () => {
      const found = await Promise.all(
        cids.map(async ({ multihash }) => ({ multihash, row: await this.#row(multihash) })),
      )
      const stored = found.flatMap(({ multihash, row }) => (row === undefined ? [] : [{ multihash, row }]))
      await this.#discard(stored).catch(async (error: unknown) => {
        if (codeOf(error) !== 'E_DISK_FULL' || !(await this.#removeFilesFirst(stored))) throw error
      })
    })
  }

  /**
   * The index needs room to note a removal. If the files free too little for that, their rows wait for the next sweep.
   *
   * @returns whether there were any files
   */
  async #removeFilesFirst(blocks: readonly { multihash: MultihashDigest; row: Row }[]): Promise<boolean> {
    const files = blocks.filter(({ multihash, row }) => !row.packed && !this.#unreadable.has(textOf(multihash)))
    for (const { multihash } of files) this.#unreadable.add(textOf(multihash))
    await Promise.all(files.map(({ multihash }) => this.#files.remove(multihash)))
    await this.#discard(blocks).catch(ignoreDiskError)
    return files.length > 0
  }

  reclaim({ isThorough, signal: outer }: ReclaimOptions, onFreed: () => void): Promise<boolean> {
    return this.#queue.run(RECLAIMING, outer, (signal) =>
      this.#write([], async () => {
        await reclaimPacks(this.#opened(), this.#write.bind(this), { isThorough, signal }, onFreed)
        return this.#opened().index.compact(isThorough, signal)
      }),
    )
  }

  get #isAdopted(): boolean {
    return this.#isScanned && !this.#mayHaveStrays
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

  async #store(cid: CID, bytes: Uint8Array, { isDeferred = false, isJustRead }: StoreOptions): Promise<void> {
    const key = textOf(cid.multihash)
    const known = this.#recent.get(key) ?? (await this.#row(cid.multihash))
    const wasUnreadable = this.#unreadable.has(key)
    if (known !== undefined && !wasUnreadable && (isJustRead === true || (await this.#isStoredAs(cid, known, bytes))))
      return this.#reuse(cid, known, isDeferred)
    const release = this.#claim(Math.max(0, bytes.byteLength - (known?.bytes ?? 0)))
    try {
      await this.#room.write(bytes.byteLength, () => this.#keep(cid, bytes, { known, release, isDeferred }))
      // A disk that takes writes but cannot read them has not repaired anything.
      if (known !== undefined) await this.#noting(cid, this.#sound(cid, 'checksum'))
    } finally {
      release()
    }
    this.#unreadable.delete(key)
    if (known !== undefined && !wasUnreadable) this.#init.onReplaced?.(cid)
    this.#init.onStored(cid)
  }

  /** Remembers a failure to store a block, for `checkWrites`. */
  async #noting({ multihash }: CID, storing: Promise<unknown>): Promise<void> {
    try {
      await storing
    } catch (error) {
      this.#unwritten = multihash
      throw error
    }
  }

  /** A writer may delete its own copy next, so a damaged block is replaced instead of being taken for the new one. */
  async #isStoredAs({ multihash }: CID, row: Row, bytes: Uint8Array): Promise<boolean> {
    if (row.bytes !== bytes.byteLength) return false
    const reading = row.packed ? this.#opened().readSmall(multihash.bytes, row) : this.#files.read(multihash, row.bytes)
    const stored = await reading.catch(() => undefined)
    return stored != null && Buffer.compare(stored, bytes) === 0
  }

  async #keep(cid: CID, bytes: Uint8Array, { known, release, isDeferred }: WriteOptions): Promise<void> {
    const { multihash, code } = cid
    const packed = bytes.byteLength < PACKED_BELOW_BYTES
    const row = { bytes: bytes.byteLength, packed, codecs: [code] }
    const change = {
      key: multihash.bytes,
      row,
      before: known,
      ...(packed ? { bytes, isDeferred } : { checksum: checksumOf(bytes) }),
    }
    if (!packed) await this.#noting(cid, this.#files.write(multihash, bytes))
    try {
      await this.#noting(cid, this.#opened().commit([change], release))
      if (isDeferred) this.#deferred.written += 1
      this.#remember(multihash, row)
      if (!packed) this.fresh.add(cid, row.bytes)
    } catch (error) {
      // The row may or may not exist. The next start checks, and until then the files are consulted.
      this.#mayHaveStrays = true
      throw error
    }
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

  /** Checked and counted in one step before the write, so that many at once cannot pass the quota together. */
  #claim(bytes: number): () => void {
    const used = this.#opened().totals.bytes + this.#claimed
    if (bytes > 0 && used + bytes > this.#init.quotaBytes) throw overQuota(used, this.#init.quotaBytes)
    this.#claimed += bytes
    let claimed = bytes
    return () => {
      this.#claimed -= claimed
      claimed = 0
    }
  }

  /** @returns the block; undefined if it is not here, and null if it is damaged */
  async #sound(cid: CID, check: Check): Promise<Uint8Array | undefined | null> {
    const { small, row } = await this.#opened().read(cid.multihash.bytes)
    const bytes = row === undefined ? small : await this.#file(cid.multihash, row)
    if (bytes == null) return bytes
    if (check === 'checksum' && row !== undefined && (await this.#hasChecksum(cid, bytes))) return bytes
    return (await matches(cid, bytes)) ? bytes : null
  }

  async #hasChecksum({ multihash }: CID, bytes: Uint8Array): Promise<boolean> {
    const noted = await this.#opened().index.checksum(multihash.bytes)
    return noted != null && Buffer.compare(checksumOf(bytes), noted) === 0
  }

  async #file(multihash: MultihashDigest, row: Row): Promise<Uint8Array | undefined | null> {
    // An oversized block has bypassed `put`, and sending it would hang bitswap. The setting applies only to new blocks.
    return row.bytes > MAX_BLOCK_BYTES ? null : this.#files.read(multihash, row.bytes)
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
    if (this.#isCutOff(row) && !this.isUnreadable(cid)) this.#init.onDirectoryGone?.()
    const bytes = await this.#sound(cid, 'hash')
    if (bytes != null) return bytes
    if (bytes === undefined) {
      // The file may come back with its directory or its drive, and is then indexed again.
      this.#mayHaveStrays = true
      if (await this.#files.isDirectoryGone(multihash)) this.#init.onDirectoryGone?.()
    }
    await this.#discard([{ multihash, row }], { keepsFiles: bytes === undefined })
    return damaged(cid)
  }

  /**
   * Removes the row first. A crash then leaves only a file without a row, from a removal that was never acknowledged.
   */
  async #discard(
    blocks: readonly { multihash: MultihashDigest; row: Row }[],
    { keepsFiles = false } = {},
  ): Promise<void> {
    for (const { multihash } of blocks) {
      this.#recent.delete(textOf(multihash))
      this.fresh.delete(multihash.bytes)
    }
    await this.#opened().commit(
      blocks.map(({ multihash, row }) => ({ key: multihash.bytes, row: undefined, before: row })),
    )
    await Promise.all(blocks.map(({ multihash, row }) => row.packed || keepsFiles || this.#files.remove(multihash)))
    for (const { multihash } of blocks) this.#unreadable.delete(textOf(multihash))
  }

  /** Must be called only during the block's turn. */
  async #row(multihash: MultihashDigest): Promise<Row | undefined> {
    const row = await this.#opened().row(multihash.bytes)
    if (this.#isAdopted) return row
    if (row?.packed === true) await this.#files.remove(multihash).catch(ignoreDiskError)
    if (row !== undefined) return row
    const bytes = await this.#files.sizeOf(multihash)
    if (bytes === undefined) return undefined
    await this.#files.settle(multihash)
    const found = { bytes, packed: false, codecs: [] }
    await this.#opened().commit([{ key: multihash.bytes, row: found, before: undefined }])
    return found
  }

  /** Gives each file a row; tried again by the next caller when it fails. */
  #adopt(): Promise<void> {
    this.#adopting ??= this.#adoptAll().finally(() => (this.#adopting = undefined))
    return this.#adopting
  }

  async #adoptAll(): Promise<void> {
    const limits = { tasks: ADOPTED_AT_ONCE, weight: ADOPTED_AT_ONCE, weightOf: () => 1 }
    const adopt = (multihash: MultihashDigest): Promise<Row | undefined> =>
      this.#queue.run(textOf(multihash), undefined, () => this.#row(multihash))
    const adopted = pipelined(this.#files.list(), limits, adopt)
    for await (const _ of adopted) if (this.#state === 'closed') return
    this.#isScanned = true
    if (this.#state !== 'adopting') return
    await this.#opened().index.setState('open')
    this.#state = 'open'
  }
}

function ignoreDiskError(error: unknown): undefined {
  if (!isDiskError(error)) throw error
}

function textOf({ bytes }: MultihashDigest): string {
  return keyOf(bytes)
}
