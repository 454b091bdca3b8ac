import type { AbortOptions } from '@libp2p/interface'
import type { Blockstore, InputPair, Pair } from 'interface-blockstore'
import type { CID } from 'multiformats/cid'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { moveOutOfPool, whileReading } from '../../../base/host/block-buffers.ts'
import { collect } from './collect.ts'
import { isIdentity, requireCheckable } from './hashes.ts'
import { listPack, type PackedBlock } from './pack-listing.ts'
import { pipelined } from './pipelined.ts'
import type { ReclaimOptions } from './reclaim.ts'
import { ignoreDiskError, isDiskError, tooLarge } from './refusals.ts'
import { withRoom } from './with-room.ts'
import { cidOf } from './row.ts'
import { BlockStorage } from './block-storage.ts'
import type { Block, BlockStoreInit, StoreOptions } from './options.ts'

export interface ListedBlock {
  /** With the codec under which it was first put; `raw` when only its file was found. */
  cid: CID
  bytes: number
  pack?: number | undefined
}

export interface PutOptions extends StoreOptions {
  /** A full store first makes room, unless this is false. */
  makeRoom?: boolean
  /** Gets the bytes of a put that is about to fail. Helia passes it on from a `get` that has fetched them. */
  onRefused?: (bytes: Uint8Array) => void
}

type Bytes = Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>

/** The limit on bytes that are being written. Further writers wait. */
const IN_FLIGHT_BYTES = 32 * 1_048_576
const IN_FLIGHT_BLOCKS = 256
const PAGE = 256
/** After a crash, the start waits for the check of a store of up to this many blocks. */
const SMALL_STORE_BLOCKS = 2048

/**
 * The blocks of this node. What was put survives a power cut: blocks lie in packs, which are synced
 * before the index has their rows, and the first small ones lie in the index. A
 * block is its multihash, whatever codec a CID gives it. The hash is checked at every `get`.
 * A writer must have checked it too, because `getByChecksum` finds only later damage.
 */
export class BlockStore implements Blockstore {
  readonly #init: BlockStoreInit
  #shelf: BlockStorage
  readonly #inFlight = new Semaphore(IN_FLIGHT_BYTES)
  #deletions = 0
  #mustReopen = false
  #isComparing = false
  /** how many blocks were asked for */
  reads = 0
  /** how many blocks were put */
  writes = 0

  constructor(init: BlockStoreInit) {
    this.#init = init
    this.#shelf = new BlockStorage(init)
  }

  /** @throws {CodedError} E_DISK_FULL, E_LOCKED, E_MODE_TOO_WIDE, E_STORAGE_*, E_DATA_VERSION */
  open(): Promise<void> {
    return this.#shelf.open()
  }

  /**
   * Ends the comparison that `open` has begun. If blocks may have been lost, it runs `checkPins` after each `open` until
   * that has finished once.
   *
   * @returns what is left to check in a large store that shows no sign of a loss
   */
  async checkIfNew(checkPins: () => Promise<void>): Promise<(() => Promise<void>) | undefined> {
    const shelf = this.#shelf
    const isDue = (await shelf.index.isUnchecked()) || (shelf.isUnsure && shelf.totals.blocks <= SMALL_STORE_BLOCKS)
    if (isDue) {
      await shelf.counted().catch(ignoreDiskError)
      await shelf.check.checkFiles()
      await checkPins()
      await shelf.index.setUnchecked(false)
      return void (shelf.isUnsure = false)
    }
    if (!(this.#isComparing = shelf.isUnsure)) return undefined
    return async () => {
      await checkPins()
      this.#isComparing = shelf.isUnsure = false
    }
  }

  /** Whether the comparison of the start goes on in the background. Until it ends, a pin's record may not tell of a loss. */
  get isComparing(): boolean {
    return this.#isComparing
  }

  /**
   * Resolves when all pending calls have ended.
   *
   * @param isUnchecked - whether some pin may not know of its loss
   */
  close(isUnchecked?: boolean): Promise<void> {
    return this.#shelf.close(isUnchecked)
  }

  /** Begins an empty store if this one was deleted while it was open. @returns whether it did */
  async reopenIfWiped(): Promise<boolean> {
    this.#mustReopen ||= await this.#shelf.isWiped()
    if (!this.#mustReopen) return false
    await this.#shelf.close().catch(() => undefined)
    this.#shelf = new BlockStorage(this.#init)
    await this.#shelf.open()
    this.#mustReopen = false
    return true
  }

  /** Tries the disk again if a write has failed. @throws {CodedError} why it still fails */
  checkWrites(): Promise<void> {
    return this.#shelf.checkWrites()
  }

  /** Whether the block counts as absent only because its last read failed. */
  isUnreadable(cid: CID): boolean {
    return this.#shelf.isUnreadable(cid)
  }

  /** Whether the last run has crashed, or was one of an earlier release. `checkIfNew` ends this. */
  get isUnsure(): boolean {
    return this.#shelf.isUnsure
  }

  /** Whether blocks are known to be lost, but not yet which. */
  get isSearching(): boolean {
    return this.#shelf.check.isSearching
  }

  /** Reports every block whose file or pack has gone, as a read of it would. */
  async checkPresence(signal: AbortSignal): Promise<void> {
    await this.#shelf.check.checkFiles(signal)
    await this.reviewPacks(signal)
  }

  /** Reads the packs that somebody else has changed, so that the store lists what they hold now. */
  reviewPacks(signal?: AbortSignal): Promise<void> {
    return this.#shelf.check.reviewPacks(false, signal).catch(ignoreDiskError)
  }

  /** Looks in every file and pack for blocks that the store has given up, or does not know. */
  takeBack(signal: AbortSignal, readsUnchangedPacks = true): Promise<void> {
    return this.#shelf.takeBack(signal, readsUnchangedPacks).catch(ignoreDiskError)
  }

  /** The total size of all blocks. If the store is still being indexed, this waits until that is done. */
  async usedBytes(): Promise<number> {
    await this.#shelf.counted()
    return this.#shelf.totals.bytes
  }

  async count(): Promise<number> {
    await this.#shelf.counted()
    return this.#shelf.totals.blocks
  }

  async has(cid: CID, options?: AbortOptions): Promise<boolean> {
    options?.signal?.throwIfAborted()
    return isIdentity(cid) || (await this.sizeOf(cid)) !== undefined
  }

  async sizeOf(cid: CID): Promise<number | undefined> {
    if (isIdentity(cid)) return cid.multihash.digest.byteLength
    return this.#shelf.sizeOf(cid)
  }

  /** The size of a large block that was made durable in the last minutes, under this codec. */
  freshSizeOf(cid: CID): number | undefined {
    return this.#shelf.fresh.sizeOf(cid)
  }

  /** One page, in the order of the multihashes' bytes. */
  async list(page: { after?: Uint8Array; limit: number }): Promise<ListedBlock[]> {
    const listed = await this.#shelf.list(page.after, page.limit)
    return listed.map(({ key, row }) => ({ cid: cidOf(key, row), bytes: row.bytes, pack: row.place?.pack }))
  }

  /** The numbers of the packs, oldest first. */
  listPacks(): number[] {
    return [...this.#shelf.check.keeper.packs.entries.keys()].sort((a, b) => a - b)
  }

  /** @returns the blocks in their order on the disk, or undefined if the pack does not show all of them */
  listPack(pack: number): Promise<PackedBlock[] | undefined> {
    return listPack(this.#shelf.check.keeper.packs, pack)
  }

  async *getAll(options?: AbortOptions): AsyncGenerator<Pair> {
    let after: Uint8Array | undefined
    for (;;) {
      options?.signal?.throwIfAborted()
      const page = await this.list({ limit: PAGE, ...(after !== undefined && { after }) })
      for (const { cid } of page) yield { cid, bytes: this.get(cid, options) }
      after = page.at(-1)?.cid.multihash.bytes
      if (after === undefined) return
    }
  }

  /**
   * Resolves when the block survives a power cut, unless it is deferred.
   *
   * @throws {CodedError} E_BLOCK_TOO_LARGE, E_QUOTA, E_HASH_UNSUPPORTED, E_DISK_FULL, E_STORAGE_*
   */
  async put(cid: CID, value: Bytes, options?: AbortOptions & PutOptions): Promise<CID> {
    options?.signal?.throwIfAborted()
    const bytes = value instanceof Uint8Array ? value : await collect(value)
    try {
      await this.putRun([{ cid, bytes }], options)
    } catch (error) {
      options?.onRefused?.(bytes)
      throw error
    }
    return cid
  }

  /** As `put`, for distinct blocks that share one turn and one commit. Some of them may be stored after a failure. */
  async putRun(given: readonly Block[], options?: AbortOptions & PutOptions): Promise<void> {
    const { maxBlockBytes } = this.#init
    for (const { cid, bytes } of given)
      if (bytes.length > maxBlockBytes) throw tooLarge(cid, bytes.length, maxBlockBytes)
    const blocks = given.filter(({ cid }) => !isIdentity(cid))
    if (blocks.length === 0) return
    for (const { cid } of blocks) requireCheckable(cid)
    this.writes += blocks.length
    let deletions = 0
    let hasReclaimed = false
    const put = (): Promise<void> => {
      deletions = this.#deletions
      return this.#shelf.put(blocks, options)
    }
    const makeRoom = async (refusal: unknown): Promise<boolean> => {
      if (options?.makeRoom === false) return false
      if (codeOf(refusal) === 'E_DISK_FULL' && !hasReclaimed) {
        // The disk may be full of blocks that are deleted already.
        hasReclaimed = true
        await this.reclaim({ isThorough: false })
      }
      return this.#makeRoom(deletions)
    }
    const contents = blocks.map(({ bytes }) => bytes)
    const total = contents.reduce((sum, { length }) => sum + length, 0)
    await whileReading(contents, () => withRoom(() => this.#inOrder(total, put), makeRoom, options?.signal))
  }

  async *putMany(source: Iterable<InputPair> | AsyncIterable<InputPair>, options?: AbortOptions): AsyncGenerator<CID> {
    const weightOf = ({ bytes }: { bytes: Uint8Array }): number => bytes.byteLength
    const limits = { tasks: IN_FLIGHT_BLOCKS, weight: IN_FLIGHT_BYTES, weightOf }
    yield* pipelined(collected(source), limits, ({ cid, bytes }) => this.put(cid, bytes, options))
  }

  /** @throws {CodedError} E_CONTENT_NOT_FOUND, E_BLOCK_CORRUPT or E_BLOCK_UNREADABLE, all named NotFoundError */
  async *get(cid: CID, options?: AbortOptions): AsyncGenerator<Uint8Array> {
    this.reads += 1
    options?.signal?.throwIfAborted()
    if (isIdentity(cid)) yield cid.multihash.digest
    else yield moveOutOfPool(await this.#shelf.get(cid))
  }

  /**
   * Finds damage to a large block by its checksum, at a fraction of the cost of its hash.
   *
   * @throws as `get`
   */
  async getByChecksum(cid: CID): Promise<Uint8Array> {
    return moveOutOfPool(await this.borrow(cid))
  }

  /** As `getByChecksum`, for a caller that frees the bytes soon, and lets no other program see them. */
  async borrow(cid: CID): Promise<Uint8Array> {
    this.reads += 1
    return isIdentity(cid) ? cid.multihash.digest : this.#shelf.get(cid, 'checksum')
  }

  async *getMany(source: Iterable<CID> | AsyncIterable<CID>, options?: AbortOptions): AsyncGenerator<Pair> {
    for await (const cid of source) yield { cid, bytes: this.get(cid, options) }
  }

  /** Resolves when the deletion is durable. */
  async delete(cid: CID, options?: AbortOptions): Promise<void> {
    options?.signal?.throwIfAborted()
    await this.deleteAll([cid])
  }

  /** As `delete`, in one batch. @param cids - must be distinct blocks. @returns the bytes that need no `reclaim` */
  async deleteAll(cids: readonly CID[]): Promise<number> {
    const stored = cids.filter((cid) => !isIdentity(cid))
    if (stored.length === 0) return 0
    const freedBytes = await this.#inOrder(0, () => this.#shelf.deleteAll(stored))
    this.#deletions += 1
    return freedBytes
  }

  /**
   * Returns the space of deleted blocks to the disk. Only a thorough call throws the errors of the disk.
   *
   * @returns false if the disk has prevented some of it
   */
  async reclaim(options: ReclaimOptions): Promise<boolean> {
    const onFreed = (bytes: number): void => {
      if (bytes > 0) this.#deletions += 1
      options.onFreed?.(bytes)
    }
    return this.#shelf.reclaim({ ...options, onFreed }).catch((error: unknown) => {
      if (options.isThorough || !isDiskError(error)) throw error
      return false
    })
  }

  async *deleteMany(source: Iterable<CID> | AsyncIterable<CID>, options?: AbortOptions): AsyncGenerator<CID> {
    const limits = { tasks: IN_FLIGHT_BLOCKS, weight: IN_FLIGHT_BLOCKS, weightOf: () => 1 }
    yield* pipelined(source, limits, async (cid) => {
      await this.delete(cid, options)
      return cid
    })
  }

  /** Returns whether a write that was refused after so many deletions should be tried again. */
  async #makeRoom(deletions: number): Promise<boolean> {
    const { makeRoom } = this.#init
    if (makeRoom === undefined) return false
    // Blocks that are being written count towards the quota, but a sweep sees them only when they are stored.
    await this.#inOrder(IN_FLIGHT_BYTES, async () => {})
    if (this.#deletions !== deletions || (await makeRoom())) return true
    // Another writer's sweep may have left nothing for this one to free.
    await this.#inOrder(IN_FLIGHT_BYTES, async () => {})
    return this.#deletions !== deletions
  }

  /** Puts and deletes wait in one line, so that none overtakes an earlier one of the same block. */
  async #inOrder<T>(bytes: number, task: () => Promise<T>): Promise<T> {
    await this.#shelf.counted()
    return this.#inFlight.run(task, undefined, bytes)
  }
}

async function* collected(source: Iterable<InputPair> | AsyncIterable<InputPair>) {
  for await (const { cid, bytes } of source)
    yield { cid, bytes: bytes instanceof Uint8Array ? bytes : await collect(bytes) }
}
