import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import {
  decodeLinks,
  encodeLinks,
  NodeCache,
  tagOf,
  TreeNode,
  unstored,
  type Link,
  type NodeRef,
} from '../../../../consensus/cell-state/index.ts'
import { phrase, RESTART } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { countBuffers } from '../../../base/host/heap.ts'
import { memoryLimit } from '../../../base/host/memory.ts'
import type { Database } from '../../../base/storage/database.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'

const CACHE_BYTES = 16_777_216
/** A busy node keeps up to this much of leaves as blocks, and at most this share of its memory. */
const LEAF_BLOCKS = { bytes: 100_663_296, share: 1 / 64 }
/** Writes age the cache this often, because it would otherwise fill with the nodes that they have replaced. */
const CACHE_AGE_MS = 30_000
const BATCH_BYTES = 1_048_576
/** The longest time for which a walk keeps the event loop busy. */
const TURN_MS = 5
/** A sweep deletes this many nodes at a time. */
const SWEPT_AT_ONCE = 2048
/** Each compaction also rewrites the neighbouring tables, so a sweep compacts up to this many ids at a time. */
const COMPACTED_AT_ONCE = 65_536
const COUNTERS_KEY = 'counters'
/** This file names the row that a read found damaged, so that the next start finds the damage too. */
const DAMAGED_FILE = 'DAMAGED'

export interface NodeStoreInit {
  database: Database
  /** The directory of the database. */
  directory: string
  /** Called once, when a read finds damage or the disk fails. The caller must stop the node. */
  onFatal: (error: CodedError) => void
}

export interface Part {
  sublevel: Sublevel
  writes: Write[]
}

/** Rows that are written together. No other batch may be filled before this one is committed. */
export class NodeBatch {
  readonly firstId: number
  readonly blocks: Write[] = []
  readonly links: Write[] = []
  /** For each node, twice its distance from `firstId`, plus one if it has a row of links. */
  readonly listed: number[] = []
  bytes = 0

  constructor(firstId: number) {
    this.firstId = firstId
  }

  /** @returns the id of the node */
  addBlock(block: Uint8Array, layer: number): number {
    const id = this.firstId + this.listed.length
    this.listed.push(2 * this.listed.length + Math.sign(layer))
    this.blocks.push({ type: 'put', key: keyOfId(id), value: block })
    this.bytes += block.byteLength
    return id
  }

  addLinks(id: number, children: readonly (NodeRef | undefined)[]): void {
    this.links.push({ type: 'put', key: keyOfId(id), value: encodeLinks(children) })
  }
}

/**
 * Stores the nodes of trees under ascending ids that are never reused (adr/0003-the-state-on-disk.md). The names of the
 * sublevels sort the newest blocks next to the other rows that change, so LevelDB seldom rewrites old blocks.
 */
export class NodeStore {
  readonly meta: Sublevel
  /** The bytes that were written since the last sweep began. */
  unsweptBytes = 0
  nextId = 1
  readonly #init: NodeStoreInit
  readonly #blocks: Sublevel
  readonly #links: Sublevel
  /** Lists the ids of each batch, because a scan of the blocks' keys would read all blocks. */
  readonly #list: Sublevel
  readonly #cache = new NodeCache(this, CACHE_BYTES, Math.min(LEAF_BLOCKS.bytes, LEAF_BLOCKS.share * memoryLimit()))
  #agedAt = performance.now()
  #aging: NodeJS.Timeout | undefined
  #failure: unknown

  /** @throws {CodedError} E_CELL_STATE_CORRUPT, E_STORAGE_CORRUPT */
  constructor(init: NodeStoreInit) {
    this.#init = init
    this.#blocks = init.database.sublevel('tree-blocks')
    this.#links = init.database.sublevel('tree-links')
    this.#list = init.database.sublevel('tree-list')
    this.meta = init.database.sublevel('tree-meta')
    const counters = this.meta.getSync(COUNTERS_KEY)
    if (counters !== undefined) [this.nextId, this.unsweptBytes] = [idOf(counters), idOf(counters.subarray(6))]
    this.#recheck()
  }

  /** @throws the error of the first read that failed */
  throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure
  }

  node(ref: NodeRef): TreeNode {
    return TreeNode.stored(this.#cache, ref)
  }

  block(id: number): Uint8Array {
    const block = this.#read(this.#blocks, id)
    countBuffers(block.byteLength)
    this.#ageLater()
    return block
  }

  links(id: number): Uint8Array {
    return this.#read(this.#links, id)
  }

  /** Every batch is synced, because LevelDB does not sync a log file when it begins the next one. */
  commit(batch: NodeBatch, ...others: Part[]): Promise<void> {
    this.nextId += batch.listed.length
    this.unsweptBytes += batch.bytes
    const counters = Buffer.concat([keyOfId(this.nextId), keyOfId(this.unsweptBytes)])
    return this.#init.database.batch([
      { sublevel: this.#blocks, writes: batch.blocks },
      { sublevel: this.#links, writes: batch.links },
      { sublevel: this.#list, writes: batch.listed.length > 0 ? [listWrite(batch.firstId, batch.listed)] : [] },
      { sublevel: this.meta, writes: [{ type: 'put', key: COUNTERS_KEY, value: counters }] },
      ...others,
    ])
  }

  /**
   * Stores the nodes of the subtrees that are only in memory. Their other nodes must be from this store.
   *
   * @param last - returns rows that are written atomically with the last nodes
   */
  async write(tops: readonly TreeNode[], last?: (refOf: (node: TreeNode) => NodeRef) => Part[]): Promise<void> {
    this.#ageIfDue()
    const ids = new Map<TreeNode, number>()
    const refOf = (node: TreeNode): NodeRef => ({
      id: ids.get(node) ?? node.id,
      layer: node.layer,
      count: node.count,
      digest: node.digest,
    })
    let batch = new NodeBatch(this.nextId)
    const flush = async (others: Part[]) => {
      await this.commit(batch, ...others)
      for (const [node, id] of ids) this.#cache.adopt(node, id)
      ids.clear()
    }
    for (const node of tops.values().flatMap(unstored)) {
      const id = batch.addBlock(node.block, node.layer)
      ids.set(node, id)
      if (node.layer > 0)
        batch.addLinks(
          id,
          node.children.map((child) => child && refOf(child)),
        )
      if (batch.bytes < BATCH_BYTES) continue
      await flush([])
      batch = new NodeBatch(this.nextId)
    }
    await flush(last?.(refOf) ?? [])
    this.#ageLater()
  }

  #ageIfDue(): void {
    if (performance.now() - this.#agedAt < CACHE_AGE_MS) return
    this.#agedAt = performance.now()
    this.#cache.age()
  }

  /** A node gives back the leaves of a burst even if it writes nothing afterwards. */
  #ageLater(): void {
    if (this.#aging !== undefined || this.#cache.blockBytes < CACHE_BYTES / 4) return
    this.#aging = setTimeout(() => {
      this.#aging = undefined
      this.#ageIfDue()
      this.#ageLater()
    }, CACHE_AGE_MS).unref()
  }

  /** Visits all nodes under the roots, some leaves more than once. It reads only rows of links. */
  async walk(roots: readonly (NodeRef | Link)[], visit: (link: Link) => void, signal: AbortSignal): Promise<void> {
    const open = roots.map((root): Link => {
      const { id, layer, count } = root
      return { id, layer, count, tag: 'tag' in root ? root.tag : tagOf(root.digest) }
    })
    const seen = new Set<number>()
    let began = performance.now()
    for (let link = open.pop(); link !== undefined; link = open.pop()) {
      if (seen.has(link.id)) continue
      visit(link)
      if (link.layer === 0) continue
      seen.add(link.id)
      for (const child of decodeLinks(this.links(link.id))) if (child !== undefined) open.push(child)
      if (performance.now() - began < TURN_MS) continue
      await nextTurn()
      signal.throwIfAborted()
      began = performance.now()
    }
  }

  /** Deletes the nodes with ids under `limit` that none of the roots reaches. */
  async sweep(roots: readonly (NodeRef | Link)[], limit: number, signal: AbortSignal): Promise<void> {
    const reached: number[] = []
    await this.walk(roots, ({ id }) => reached.push(id), signal)
    const alive = Float64Array.from(reached).sort()
    reached.length = 0
    let [from, at] = [0, 0]
    const isAlive = (id: number): boolean => {
      while (at < alive.length && alive[at]! < id) at++
      return alive[at] === id
    }
    let sparse: { from: number; to: number } | undefined
    while (from < limit) {
      signal.throwIfAborted()
      const { to, isSparse } = await this.#sweepSome(from, limit, isAlive)
      if (isSparse) sparse = { from: sparse?.from ?? from, to }
      from = to
      if (sparse === undefined || (isSparse && to < limit && to - sparse.from < COMPACTED_AT_ONCE)) continue
      await this.#init.database.compact(this.#blocks, keyOfId(sparse.from), keyOfId(sparse.to))
      sparse = undefined
    }
  }

  /** @returns the id with which the sweep goes on, and whether most nodes up to it were deleted */
  async #sweepSome(from: number, limit: number, isAlive: (id: number) => boolean) {
    const [blocks, links, list]: [Write[], Write[], Write[]] = [[], [], []]
    let [to, count] = [limit, 0]
    for await (const [key, value] of this.#list.entries({ gte: keyOfId(from), lt: keyOfId(limit) })) {
      const firstId = idOf(key)
      if (count >= SWEPT_AT_ONCE) {
        to = firstId
        break
      }
      const listed = decodeList(value)
      const kept: number[] = []
      for (const item of listed) {
        const id = firstId + (item >>> 1)
        if (isAlive(id)) kept.push(item)
        else for (const rows of item & 1 ? [blocks, links] : [blocks]) rows.push({ type: 'del', key: keyOfId(id) })
      }
      count += listed.length
      if (kept.length < listed.length) list.push(kept.length > 0 ? listWrite(firstId, kept) : { type: 'del', key })
    }
    await this.#init.database.batch([
      { sublevel: this.#blocks, writes: blocks },
      { sublevel: this.#links, writes: links },
      { sublevel: this.#list, writes: list },
    ])
    return { to, isSparse: 2 * blocks.length > count }
  }

  #read(rows: Sublevel, id: number): Uint8Array {
    let cause: unknown
    try {
      const row = rows.getSync(keyOfId(id))
      if (row !== undefined) return row
    } catch (error) {
      if (codeOf(error) === 'E_STORAGE_CLOSED') throw error
      if (codeOf(error) !== 'E_STORAGE_CORRUPT') throw this.fail(error as CodedError)
      cause = error
    }
    try {
      writeFileSync(join(this.#init.directory, DAMAGED_FILE), `${rows.name} ${id}\n`, { mode: 0o600 })
    } catch {
      // Without the note, a later read finds the damage again.
    }
    const what = cause === undefined ? 'is missing' : `cannot be read (${messageOf(cause)})`
    throw this.fail(damagedState(this.#init.directory, `block ${id} ${what}`, cause))
  }

  /** Reports the first failure. @returns the error */
  fail(error: CodedError): CodedError {
    if (this.#failure !== undefined) return error
    this.#failure = error
    // The reader may be in the middle of anything, so the node stops after it has returned.
    queueMicrotask(() => this.#init.onFatal(error))
    return error
  }

  #recheck(): void {
    const file = join(this.#init.directory, DAMAGED_FILE)
    let note: string
    try {
      note = readFileSync(file, 'utf8')
    } catch {
      return
    }
    const [, name, id] = /^(\S+) (\d{1,14})\n$/.exec(note) ?? []
    if (id !== undefined) this.#read(name === this.#links.name ? this.#links : this.#blocks, Number(id))
    rmSync(file, { force: true })
  }
}

export function damagedState(directory: string, what: string, cause?: unknown): CodedError {
  return new CodedError('E_CELL_STATE_CORRUPT', `the stored state of the cell in ${directory} is damaged: ${what}`, {
    hint: phrase(
      'check the disk, and start the node again: it rebuilds the state if it can, and otherwise says what to do',
      RESTART,
    ),
    cause,
  })
}

function keyOfId(id: number): Uint8Array {
  const key = Buffer.allocUnsafe(6)
  key.writeUIntBE(id, 0, 6)
  return key
}

function idOf(key: Uint8Array): number {
  return Buffer.from(key.buffer, key.byteOffset, 6).readUIntBE(0, 6)
}

function listWrite(firstId: number, listed: readonly number[]): Write {
  const value = Buffer.allocUnsafe(4 * listed.length)
  listed.forEach((item, at) => value.writeUInt32BE(item, 4 * at))
  return { type: 'put', key: keyOfId(firstId), value }
}

function decodeList(value: Uint8Array): number[] {
  const row = Buffer.from(value.buffer, value.byteOffset, value.byteLength)
  return Array.from({ length: row.byteLength / 4 }, (_, at) => row.readUInt32BE(4 * at))
}
