import type { CID } from 'multiformats/cid'
import type { MultihashDigest } from 'multiformats/hashes/interface'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { MAX_BLOCK_BYTES } from '../constants.ts'
import { BlockFiles } from './block-files.ts'
import type { BlockIndex, State, Totals } from './block-index.ts'
import { checksumOf } from './checksum.ts'
import { DiskRoom } from '../../../base/storage/disk-room.ts'
import { FreshBlocks } from './fresh-blocks.ts'
import { matches } from './hashes.ts'
import { pipelined } from './pipelined.ts'
import { RecentRows } from './recent-rows.ts'
import { absent, damaged, overQuota } from './refusals.ts'
import type { Row } from './row.ts'
import { openIndex } from './salvage-index.ts'

/**
 * Smaller blocks are packed into the database, where one sync serves many. Measured on a busy disk:
 * of 16 KiB 2 400/s packed and 800/s as files, of 64 KiB 1 300 and 300, of 256 KiB 300 and 300.
 */
export const PACKED_BELOW_BYTES = 128 * 1024
const ADOPTED_AT_ONCE = 64

export interface BlockStoreInit {
  path: string
  /** Bytes of blocks, ≥ 0. */
  quotaBytes: number
  /** Called when a block does not fit into the quota. @returns whether there is more room now */
  makeRoom?: () => Promise<boolean>
  /** The size limit of new blocks, at most 2 MiB. */
  maxBlockBytes: number
  /** Called once a new block can be read, not before. */
  onStored: (cid: CID) => void
  /** Called once when the disk can no longer be trusted; nothing is written after it. */
  onFatal?: (error: CodedError) => void
  /** Called for each block that was found damaged, or its file gone, and is therefore no longer held. */
  onDamaged?: (cid: CID) => void
  /** Called when `open` finds the index damaged and rebuilds it. */
  onIndexDamaged?: (error: unknown) => void
}

export interface StoreOptions {
  /** A small block is synced only with the next ordinary put. The caller must put it again after a crash. */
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
 */
export class BlockStorage {
  readonly fresh = new FreshBlocks()
  readonly #init: BlockStoreInit
  readonly #files: BlockFiles
  readonly #room: DiskRoom
  readonly #queue = new KeyedLock()
  readonly #recent = new RecentRows()
  #index: BlockIndex | undefined
  #state: State = 'closed'
  #adopting: Promise<void> | undefined
  #isAdopted = false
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
    const onFatal = (error: CodedError): void => this.#index && this.#fail(error)
    const canReopen = (): Promise<boolean> => this.#room.isEnoughToReopen()
    const index = await openIndex(this.#init.path, { onFatal, canReopen }, this.#init.onIndexDamaged)
    try {
      const left = await index.state()
      if (left === undefined) await index.setUnchecked(true)
      this.#isAdopted = left === 'closed'
      this.#state = left === undefined || left === 'adopting' ? 'adopting' : 'open'
      await index.setState(this.#state)
    } catch (error) {
      await index.close()
      throw error
    }
    this.#index = index
    if (!this.#isAdopted) this.#adopt().catch(() => undefined)
  }

  async close(): Promise<void> {
    const index = this.#index
    if (index === undefined) return
    this.#state = 'closed'
    await this.#adopting?.catch(() => undefined)
    await this.#queue.idle()
    this.#index = undefined
    if (this.#isAdopted && this.#failed === undefined) await index.setState('closed').catch(() => undefined)
    await index.close()
  }

  async checkIfNew(check: () => Promise<void>): Promise<void> {
    if (!(await this.#opened().isUnchecked())) return
    await check()
    await this.#opened().setUnchecked(false)
  }

  get totals(): Readonly<Totals> {
    return this.#opened().totals
  }

  /** Resolves when the totals are complete. That is immediate, unless the store's files are still being indexed. */
  async counted(): Promise<void> {
    if (this.#state === 'adopting') await this.#adopt()
  }

  async sizeOf({ multihash }: CID): Promise<number | undefined> {
    const recent = this.#recent.get(textOf(multihash))
    if (recent !== undefined) return recent.bytes
    const row = await this.#opened().row(multihash.bytes)
    return row === undefined && !this.#isAdopted ? this.#files.sizeOf(multihash) : row?.bytes
  }

  list(after: Uint8Array | undefined, limit: number): Promise<{ key: Uint8Array; row: Row }[]> {
    return this.#opened().list(after, limit)
  }

  async put(cid: CID, bytes: Uint8Array, options: StoreOptions = {}): Promise<void> {
    await this.#write([cid], () => this.#store(cid, bytes, options))
  }

  /** @param check - with `checksum`, a file that matches its stored checksum is not hashed */
  async get(cid: CID, check: Check = 'hash'): Promise<Uint8Array> {
    return (
      (await this.#sound(cid, check)) ?? this.#queue.run(textOf(cid.multihash), undefined, () => this.#examine(cid))
    )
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
      await this.#discard(found.flatMap(({ multihash, row }) => (row === undefined ? [] : [{ multihash, row }])))
    })
  }

  #opened(): BlockIndex {
    if (this.#index === undefined) throw new CodedError('E_STORAGE_CLOSED', 'the block store is closed')
    return this.#index
  }

  #write(cids: readonly CID[], task: () => Promise<void>): Promise<void> {
    const keys = cids.map(({ multihash }) => textOf(multihash))
    return this.#queue.run(keys, undefined, async () => {
      if (this.#failed !== undefined) throw this.#failed
      try {
        await task()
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
    const known = this.#recent.get(textOf(cid.multihash)) ?? (await this.#row(cid.multihash))
    if (known !== undefined && (isJustRead === true || (await this.#isStoredAs(cid, known, bytes))))
      return this.#reuse(cid, known, isDeferred)
    const release = this.#claim(Math.max(0, bytes.byteLength - (known?.bytes ?? 0)))
    try {
      await this.#room.write(bytes.byteLength, () => this.#keep(cid, bytes, { known, release, isDeferred }))
    } finally {
      release()
    }
    this.#init.onStored(cid)
  }

  /** A writer may delete its own copy next, so a damaged block is replaced instead of being taken for the new one. */
  async #isStoredAs({ multihash }: CID, row: Row, bytes: Uint8Array): Promise<boolean> {
    if (row.bytes !== bytes.byteLength) return false
    const reading = row.packed ? this.#opened().packed(multihash.bytes) : this.#files.read(multihash, row.bytes)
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
    if (!packed) await this.#files.write(multihash, bytes)
    try {
      await this.#opened().commit([change], release)
      if (isDeferred) this.#deferred.written += 1
      this.#recent.set(textOf(multihash), row)
      if (!packed) this.fresh.add(cid, row.bytes)
    } catch (error) {
      // The row may or may not exist. The next start checks, and until then the files are consulted.
      this.#isAdopted = false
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
    this.#recent.set(textOf(cid.multihash), more)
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

  /** @returns the block when it is here and undamaged */
  async #sound(cid: CID, check: Check): Promise<Uint8Array | undefined> {
    const packed = await this.#opened().packed(cid.multihash.bytes)
    const bytes = packed ?? (await this.#file(cid.multihash))
    if (bytes == null) return undefined
    if (check === 'checksum' && packed == null && (await this.#hasChecksum(cid, bytes))) return bytes
    return (await matches(cid, bytes)) ? bytes : undefined
  }

  async #hasChecksum({ multihash }: CID, bytes: Uint8Array): Promise<boolean> {
    const noted = await this.#opened().checksum(multihash.bytes)
    return noted != null && Buffer.compare(checksumOf(bytes), noted) === 0
  }

  async #file(multihash: MultihashDigest): Promise<Uint8Array | undefined | null> {
    const row = await this.#opened().row(multihash.bytes)
    // An oversized block has bypassed `put`, and sending it would hang bitswap. The setting applies only to new blocks.
    if (row === undefined || row.packed || row.bytes > MAX_BLOCK_BYTES) return undefined
    return this.#files.read(multihash, row.bytes)
  }

  /**
   * Rechecks the block while nobody else writes or removes it, so that only one of many readers removes a damaged
   * block.
   */
  async #examine(cid: CID): Promise<Uint8Array> {
    const row = await this.#row(cid.multihash)
    if (row === undefined) throw absent(cid)
    const bytes = await this.#sound(cid, 'hash')
    if (bytes !== undefined) return bytes
    await this.#discard([{ multihash: cid.multihash, row }])
    this.#init.onDamaged?.(cid)
    throw damaged(cid)
  }

  /**
   * Removes the row first. A crash then leaves only a file without a row, from a removal that was never acknowledged.
   */
  async #discard(blocks: readonly { multihash: MultihashDigest; row: Row }[]): Promise<void> {
    for (const { multihash } of blocks) {
      this.#recent.delete(textOf(multihash))
      this.fresh.delete(multihash.bytes)
    }
    await this.#opened().commit(
      blocks.map(({ multihash, row }) => ({ key: multihash.bytes, row: undefined, before: row })),
    )
    await Promise.all(blocks.map(({ multihash, row }) => (row.packed ? undefined : this.#files.remove(multihash))))
  }

  /** Must be called only during the block's turn. */
  async #row(multihash: MultihashDigest): Promise<Row | undefined> {
    const row = await this.#opened().row(multihash.bytes)
    if (this.#isAdopted) return row
    if (row?.packed === true) await this.#files.remove(multihash)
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
    this.#isAdopted = true
    if (this.#state !== 'adopting') return
    await this.#opened().setState('open')
    this.#state = 'open'
  }
}

function textOf({ bytes }: MultihashDigest): string {
  return keyOf(bytes)
}
