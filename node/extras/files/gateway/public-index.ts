import { setTimeout as delay } from 'node:timers/promises'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { isLeaf, linksOf, type GetBlock } from '../../../files/content/index.ts'
import type { PublicRoot } from '../../../files/pins/index.ts'

const MAX_PUBLIC_BLOCKS = 2_000_000
/** A request for an unknown block waits this long for walks that have just begun. */
const WALK_WAIT_MS = 3000
const RETRY_MS = 5000
const WALKS_AT_ONCE = 8
const READS_AT_ONCE = 8

/** A chunk is an inner block of a file. Every other block is an entry, such as a file, a directory or a shard of one. */
type BlockKind = 'entry' | 'chunk'

interface Entry {
  root: PublicRoot
  withheld: ReadonlySet<string>
  /** The multihashes that this root makes public. */
  blocks: Map<string, BlockKind>
  /** Blocks whose links are not counted yet, and all that were ever queued. Both are keyed by CID. */
  unread: Map<string, CID>
  queued: Set<string>
  ended: AbortController
  problem: string | undefined
}

const blockKey = (cid: CID): string => keyOf(cid.multihash.bytes)

/**
 * Counts for each block how many public pins contain it. The index is derived from the agreed state and kept in memory, so
 * a pin that stops being public leaves it in one synchronous step, and no crash can leave a stale entry behind.
 */
export class PublicIndex {
  readonly #fetching: () => GetBlock
  readonly #counts = new Map<string, number>()
  readonly #entries = new Map<string, Entry>()
  /** The entries that have unread blocks. */
  readonly #incomplete = new Set<Entry>()
  readonly #waiting = new Set<Entry>()
  readonly #walks = new Map<Entry, Promise<void>>()
  #memberships = 0
  /** Grows whenever a pin gains or loses a block. */
  revision = 0

  constructor(fetching: () => GetBlock) {
    this.#fetching = fetching
  }

  get blocks(): number {
    return this.#counts.size
  }

  get pins(): number {
    return this.#entries.size
  }

  *list(): Generator<{ root: PublicRoot; blocks: number; problem: string | undefined }> {
    for (const { root, blocks, problem } of this.#entries.values()) yield { root, blocks: blocks.size, problem }
  }

  /** Lists the multihashes of a pin's blocks as the keys of a map, beginning near the root. */
  *listKeys(root: string, wanted: BlockKind): Generator<string> {
    for (const [key, kind] of this.#entries.get(root)?.blocks ?? []) if (kind === wanted) yield key
  }

  /** Makes these the public roots. */
  update(roots: Iterable<PublicRoot>): void {
    const wanted = new Map(Iterator.from(roots).map((root) => [root.cid, root]))
    for (const [cid, entry] of this.#entries) {
      const root = wanted.get(cid)
      if (root !== undefined && scopeOf(root) === scopeOf(entry.root)) entry.root = root
      else this.#remove(entry)
    }
    for (const root of wanted.values()) if (!this.#entries.has(root.cid)) this.#add(root)
    this.#startWalks()
  }

  has(cid: CID): boolean {
    return this.#counts.has(blockKey(cid))
  }

  /** Whether this is the root of a public pin of which no link is withheld. */
  isWhole(cid: CID): boolean {
    return this.#entries.get(String(cid.toV1()))?.root.withheld?.length === 0
  }

  /** Like `has`, but gives new walks time to find the block. The time does not depend on what the node holds. */
  async find(cid: CID): Promise<boolean> {
    const deadline = performance.now() + WALK_WAIT_MS
    while (!this.has(cid) && performance.now() < deadline) {
      const fresh = [...this.#walks].filter(([{ problem }]) => problem === undefined).map(([, walk]) => walk)
      if (fresh.length === 0) break
      await Promise.race([...fresh, delay(100)])
    }
    return this.has(cid)
  }

  /** Counts the links of a block that a request has read, so that the request need not wait for the walk. */
  noteRead(cid: CID, bytes: Uint8Array): void {
    for (const entry of this.#incomplete) this.#expand(entry, cid.toV1(), bytes)
  }

  async stop(): Promise<void> {
    this.update([])
    await Promise.all(this.#walks.values())
  }

  #add(root: PublicRoot): void {
    const entry: Entry = {
      root,
      withheld: new Set(root.withheld?.map((cid) => blockKey(CID.parse(cid)))),
      blocks: new Map(),
      unread: new Map(),
      queued: new Set(),
      ended: new AbortController(),
      problem: undefined,
    }
    this.#entries.set(root.cid, entry)
    if (root.withheld !== null) this.#count(entry, CID.parse(root.cid).toV1(), 'entry')
    if (entry.unread.size === 0) return
    this.#incomplete.add(entry)
    this.#waiting.add(entry)
  }

  #remove(entry: Entry): void {
    entry.ended.abort()
    this.#entries.delete(entry.root.cid)
    this.#incomplete.delete(entry)
    this.#waiting.delete(entry)
    this.#memberships -= entry.blocks.size
    this.revision++
    for (const key of entry.blocks.keys()) {
      const count = this.#counts.get(key)!
      if (count === 1) this.#counts.delete(key)
      else this.#counts.set(key, count - 1)
    }
  }

  #count(entry: Entry, cid: CID, kind: BlockKind): void {
    const key = blockKey(cid)
    if (entry.withheld.has(key)) return
    if (!entry.blocks.has(key)) {
      this.#memberships++
      this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1)
    }
    if (entry.blocks.get(key) !== 'entry') entry.blocks.set(key, kind)
    this.revision++
    if (entry.root.mode === 'direct' || isLeaf(cid) || entry.queued.has(keyOf(cid.bytes))) return
    entry.queued.add(keyOf(cid.bytes))
    entry.unread.set(keyOf(cid.bytes), cid)
  }

  #expand(entry: Entry, cid: CID, bytes: Uint8Array): void {
    if (entry.ended.signal.aborted || !entry.unread.has(keyOf(cid.bytes))) return
    const links = linksOf(cid, bytes)
    if (this.#memberships + links.length > MAX_PUBLIC_BLOCKS)
      throw new CodedError('E_DAG_TOO_LARGE', `the public pins have more than ${MAX_PUBLIC_BLOCKS} blocks`)
    // Only the links of a file have no names.
    const isFile = links.length > 0 && cid.code === dagPb.code && !dagPb.decode(bytes).Links[0]?.Name
    for (const link of links) this.#count(entry, link, isFile ? 'chunk' : 'entry')
    entry.unread.delete(keyOf(cid.bytes))
  }

  #startWalks(): void {
    for (const entry of this.#waiting) {
      if (this.#walks.size >= WALKS_AT_ONCE) return
      this.#waiting.delete(entry)
      const walk = this.#walk(entry).finally(() => {
        this.#walks.delete(entry)
        this.#startWalks()
      })
      this.#walks.set(entry, walk)
    }
  }

  /** Reads the blocks that have links. A node that does not hold the pin fetches them from the mesh. */
  async #walk(entry: Entry): Promise<void> {
    const { signal } = entry.ended
    try {
      const get = this.#fetching()
      while (entry.unread.size > 0) {
        signal.throwIfAborted()
        const some = entry.unread.values().take(READS_AT_ONCE).toArray()
        await Promise.all(some.map(async (cid) => this.#expand(entry, cid, await get(cid, signal))))
      }
      entry.problem = undefined
      entry.queued.clear()
      this.#incomplete.delete(entry)
    } catch (error) {
      entry.problem = messageOf(error)
      const retry = (): void => {
        this.#waiting.add(entry)
        this.#startWalks()
      }
      delay(RETRY_MS, undefined, { signal, ref: false }).then(retry, () => undefined)
    }
  }
}

function scopeOf({ mode, withheld }: PublicRoot): string {
  return JSON.stringify([mode, withheld])
}
