import { hash } from 'node:crypto'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { z } from 'zod'
import { blocks, linksOf as linksOfNode, root as rootOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Database } from '../../../base/storage/database.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'

export const KEPT_SNAPSHOTS = 2
/** Blocks are written in batches of about this size. */
const BATCH_BYTES = 1_048_576
const DELETED_PER_BATCH = 2000
const DAG_CBOR = 0x71
const SHA2_256 = 0x12
const DIGEST_BYTES = 32
const ROOTS_KEY = 'roots'
const LOG_KEY = 'log'
const BROKEN = new Set(['E_CELL_BLOCK_CORRUPT', 'E_CELL_BLOCK_MISSING'])

const rootsSchema = z.array(
  z.strictObject({
    index: z.int().min(0),
    root: z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.byteLength <= 128),
  }),
)
const rootsCodec = defineCodec('cell snapshot roots', 1024, rootsSchema.max(KEPT_SNAPSHOTS))

export interface SnapshotBlock {
  readonly cid: CID
  readonly bytes: Uint8Array
}

export interface KeptSnapshot {
  readonly index: number
  readonly root: CID
}

/**
 * Holds a spare copy of the last snapshots of a small state, from which a damaged state store is rebuilt. Earlier
 * releases kept all snapshots here. Only the blocks that are reachable from a kept snapshot are known to be complete.
 */
export class SnapshotBlocks {
  readonly #database: Database
  readonly #isDiskFull: () => boolean
  readonly #blocks: Sublevel
  readonly #meta: Sublevel
  /** The blocks that the kept snapshots reached at the last sweep. The set is emptied when damage is found. */
  #reached: ReadonlySet<string> | undefined
  #holders = 0
  #sweeping: Promise<number> | undefined
  readonly #keeping = new Semaphore(1)

  constructor(database: Database, isDiskFull = (): boolean => false) {
    this.#isDiskFull = isDiskFull
    this.#database = database
    this.#blocks = database.sublevel('cell-blocks')
    this.#meta = database.sublevel('cell-snapshots')
  }

  /**
   * Ties the store to its log, because snapshot indexes from another log are meaningless.
   *
   * @throws {CodedError} E_CELL_BLOCK_CORRUPT if it belongs to another log; the caller should create a new store
   */
  async bind(incarnation: Uint8Array): Promise<void> {
    const bound = await this.#meta.get(LOG_KEY)
    if (bound === undefined) return this.#meta.put(LOG_KEY, incarnation)
    if (Buffer.from(incarnation).equals(bound)) return
    throw new CodedError('E_CELL_BLOCK_CORRUPT', 'the snapshots belong to another log', {
      hint: 'no agreed data is lost: the node takes a new snapshot',
    })
  }

  /**
   * Durably keeps a tree as a snapshot, and deletes the blocks that no kept snapshot needs any longer.
   *
   * @returns false if the disk has no room for the copy; the caller should then `clear` the store
   */
  async copy(tree: Tree, index: number): Promise<boolean> {
    if (!(await this.#copy(tree, index, KEPT_SNAPSHOTS))) return false
    try {
      await this.sweep()
    } catch (error) {
      if (!isBroken(error)) throw error
      // Drop the damaged older snapshot. The blocks that it shares with the new one are written again.
      if (!(await this.#copy(tree, index, 1))) return false
      await this.sweep()
    }
    return true
  }

  async #copy(tree: Tree, index: number, most: 1 | typeof KEPT_SNAPSHOTS): Promise<boolean> {
    const release = await this.hold()
    try {
      let batch: SnapshotBlock[] = []
      let bytes = 0
      for (const block of blocks(tree, await this.known())) {
        batch.push(block)
        bytes += block.bytes.byteLength
        if (bytes < BATCH_BYTES) continue
        if (this.#isDiskFull()) {
          // The store now has blocks that no snapshot reaches, so `clear` must not take it for empty.
          this.#reached = undefined
          return false
        }
        await this.put(batch)
        batch = []
        bytes = 0
      }
      await this.put(batch)
      await this.keep({ index, root: rootOf(tree) }, most)
      return true
    } finally {
      release()
    }
  }

  /** Deletes all snapshots. */
  async clear(): Promise<void> {
    if (this.#reached?.size === 0 && (await this.snapshots()).length === 0) return
    await this.#keeping.run(() => this.#meta.del(ROOTS_KEY))
    await this.sweep()
    await this.#database.compact(this.#blocks, Uint8Array.of(0), Uint8Array.of(0xff))
  }

  /** Forgets the snapshots before `index`, and returns the space of their blocks to the file system. */
  async defragment(index: number): Promise<void> {
    await this.#keeping.run(async () => this.#record((await this.snapshots()).filter((one) => one.index >= index)))
    await this.sweep().catch(unlessBroken)
    await this.#database.compactAll()
  }

  /** Stores the blocks atomically and durably. */
  put(blocks: readonly SnapshotBlock[]): Promise<void> {
    return this.#blocks.batch(blocks.map(({ cid, bytes }) => ({ type: 'put', key: cid.bytes, value: bytes })))
  }

  has(cid: CID): Promise<boolean> {
    return this.#blocks.has(cid.bytes)
  }

  /** @throws {CodedError} E_CELL_BLOCK_CORRUPT; the caller should fetch the block again or take a new snapshot */
  async get(cid: CID): Promise<Uint8Array | undefined> {
    const bytes = await this.#blocks.get(cid.bytes).catch((error: unknown) => {
      throw error instanceof CodedError && error.code === 'E_STORAGE_CORRUPT' ? this.#damaged(cid, error) : error
    })
    if (bytes !== undefined && !matches(cid, bytes)) throw this.#damaged(cid)
    return bytes
  }

  /**
   * Returns a test for subtrees that a new snapshot need not write, because a kept snapshot has them. If the kept
   * snapshots are damaged, nothing passes the test, so the new snapshot rewrites the lost blocks.
   */
  async known(): Promise<(cid: CID) => boolean> {
    this.#reached ??= await this.#whole().catch(unlessBroken)
    const reached = this.#reached
    return (cid) => reached.has(nameOf(cid))
  }

  /** Returns the kept snapshots, at most two, oldest first. */
  async snapshots(): Promise<KeptSnapshot[]> {
    const record = await this.#meta.get(ROOTS_KEY)
    const kept = record === undefined ? [] : rootsCodec.decode(record)
    return kept.map(({ index, root }) => ({ index, root: CID.decode(root) }))
  }

  /** Durably records a snapshot and forgets all but the last `most`. The caller must have stored all of its blocks. */
  keep(snapshot: KeptSnapshot, most: 1 | typeof KEPT_SNAPSHOTS = KEPT_SNAPSHOTS): Promise<void> {
    // Calls are serialised, because two concurrent updates of the roots would lose one of them.
    return this.#keeping.run(() => this.#keep(snapshot, most))
  }

  async #keep(snapshot: KeptSnapshot, most: number): Promise<void> {
    if (!(await this.has(snapshot.root))) throw missing(snapshot.root)
    const others = (await this.snapshots()).filter(({ index }) => index !== snapshot.index)
    await this.#record([...others, snapshot].sort((a, b) => a.index - b.index).slice(-most))
  }

  async #record(kept: readonly KeptSnapshot[]): Promise<void> {
    const record = rootsCodec.encode(kept.map(({ index, root }) => ({ index, root: root.bytes })))
    await this.#meta.put(ROOTS_KEY, record)
  }

  /** Prevents sweeps until the returned function is called. Hold the store while writing or reading a snapshot. */
  async hold(): Promise<() => void> {
    while (this.#sweeping !== undefined) await this.#sweeping.catch(() => undefined)
    this.#holders++
    let held = true
    return () => {
      if (held) this.#holders--
      held = false
    }
  }

  /**
   * Deletes the blocks that no kept snapshot reaches.
   *
   * @returns the number of deleted blocks; undefined if the store is held or already being swept
   * @throws {CodedError} E_CELL_BLOCK_MISSING or E_CELL_BLOCK_CORRUPT if a kept snapshot is damaged; nothing is deleted
   */
  async sweep(): Promise<number | undefined> {
    if (this.#holders > 0 || this.#sweeping !== undefined) return undefined
    this.#sweeping = this.#sweep()
    try {
      return await this.#sweeping
    } finally {
      this.#sweeping = undefined
    }
  }

  async #sweep(): Promise<number> {
    const dead: Uint8Array[] = []
    // If the walk fails, the set stays empty and the next snapshot writes every block.
    this.#reached = new Set()
    this.#reached = await this.#whole((key) => dead.push(key))
    for (let at = 0; at < dead.length; at += DELETED_PER_BATCH)
      await this.#blocks.batch(dead.slice(at, at + DELETED_PER_BATCH).map((key) => ({ type: 'del', key })))
    return dead.length
  }

  /**
   * @returns the blocks that the kept snapshots reach
   * @throws if one of them is missing
   */
  async #whole(onOther: (key: Uint8Array) => void = () => undefined): Promise<Set<string>> {
    const reached = await this.#reachable((await this.snapshots()).map(({ root }) => root))
    let found = 0
    for await (const key of this.#blocks.keys()) {
      if (reached.has(nameOfKey(key))) found++
      else onOther(key)
    }
    if (found < reached.size) throw await this.#lost(reached)
    return reached
  }

  /** Walks the inner nodes only. Leaves have no links, and they are most of the blocks. */
  async #reachable(open: CID[]): Promise<Set<string>> {
    const seen = new Set(open.map(nameOf))
    for (let cid = open.pop(); cid !== undefined; cid = open.pop()) {
      const bytes = await this.get(cid)
      if (bytes === undefined) throw missing(cid)
      const { links, areLeaves } = linksOfNode(bytes)
      for (const link of links) {
        const name = nameOf(link)
        if (seen.has(name)) continue
        seen.add(name)
        if (!areLeaves) open.push(link)
      }
    }
    return seen
  }

  async #lost(reached: ReadonlySet<string>): Promise<CodedError> {
    const lost = new Set(reached)
    for await (const key of this.#blocks.keys()) lost.delete(nameOfKey(key))
    const [name] = lost
    return missing(CID.createV1(DAG_CBOR, createDigest(SHA2_256, Buffer.from(name!, 'latin1'))))
  }

  #damaged(cid: CID, cause?: unknown): CodedError {
    this.#reached = new Set()
    return new CodedError('E_CELL_BLOCK_CORRUPT', `block ${cid.toString()} of a snapshot does not match its hash`, {
      hint: 'the disk may be failing; the node fetches the block from the cell, or takes a new snapshot',
      cause,
    })
  }
}

function matches(cid: CID, bytes: Uint8Array): boolean {
  const { code, digest } = cid.multihash
  return code === SHA2_256 && hash('sha256', bytes, 'buffer').equals(digest)
}

/** Returns the digest as a latin1 string, which takes much less memory than a byte array. */
function nameOf({ multihash: { digest } }: CID): string {
  return nameOfKey(digest)
}

function nameOfKey(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1', key.byteLength - DIGEST_BYTES)
}

/** Whether the error means that a kept snapshot is damaged or incomplete. */
export function isBroken(error: unknown): boolean {
  return BROKEN.has(codeOf(error))
}

function unlessBroken(error: unknown): Set<string> {
  if (isBroken(error)) return new Set()
  throw error
}

function missing(cid: CID): CodedError {
  return new CodedError('E_CELL_BLOCK_MISSING', `block ${cid.toString()} of a kept snapshot is not here`, {
    hint: 'the node fetches the block from the cell, or takes a new snapshot',
  })
}
