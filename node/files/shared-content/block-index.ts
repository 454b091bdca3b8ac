/**
 * Leads from a block to the scopes that contain it. Each link is recorded once, whatever the number of roots above it, so
 * a new version adds rows only for its new blocks. A row gives no access by itself, because the audience of its scope is
 * checked at each request. The index is written without a sync.
 *
 * | key                       | value                                                            |
 * |---------------------------|------------------------------------------------------------------|
 * | `b` raw CID, scope        | the block is in the scope; the value has no meaning              |
 * | `r` CID, scope            | none: all below the block is in the scope                        |
 * | `f` raw CID               | the first link to the block: the CID of its parent, and its codec |
 * | `e` raw CID, CID, codec   | none: a further link to the block                                |
 * | `k` CID                   | none: the block's links are recorded, or are yet to be read      |
 * | `q` CID                   | none: they are yet to be read                                    |
 * | `n`                       | the rows that may be written before a sweep                      |
 *
 * A link leads on only under its own codec, so a raw link to a directory opens none of its entries.
 */
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { decode as readVarint, encode as varint } from 'uint8-varint'
import { BoundedMap } from '../../../protocols/shared/bounded.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import type { Sublevel, Write } from '../../base/storage/sublevel.ts'
import { followedLinks, isLeaf, keysOf, rowsUnder, type Content } from '../content/index.ts'

/** A scope that begins so has single blocks, which stay in it for as long as they are stored. */
export const GIVEN = 'given:'

const BLOCKS_PER_STEP = 64
const ROWS_PER_BATCH = 4096
const MIN_ROWS_PER_SWEEP = 65_536
const MAX_OPENED = 16_384
/** The first links of so many parents are followed before the index is searched. */
const MAX_FIRST_LINKS = 32
const NONE = new Uint8Array()

export interface ScopedBlock {
  scope: string
  cid: CID
}

interface Link {
  parent: CID
  codec: number
}

const keyFrom = (letter: string, bytes: Uint8Array = NONE, end: string | Uint8Array = NONE): Uint8Array =>
  Buffer.concat([Buffer.from(letter), bytes, typeof end === 'string' ? Buffer.from(end) : end])
const rawOf = ({ multihash }: CID): Uint8Array => Buffer.concat([Uint8Array.of(1, RAW), multihash.bytes])
const openedKey = (scope: string, cid: CID): string => `${keyOf(cid.bytes)}${scope}`

function blockIn(key: Uint8Array): ScopedBlock {
  const [cid, scope] = CID.decodeFirst(key.subarray(1))
  return { cid, scope: Buffer.from(scope).toString() }
}

function decodeLink(bytes: Uint8Array): Link {
  const [parent, codec] = CID.decodeFirst(bytes)
  return { parent, codec: readVarint(codec) }
}

/** Decodes an `f` or an `e` row. */
function linkIn(key: Uint8Array, value: Uint8Array): Link & { child: CID } {
  const [{ multihash }, end] = CID.decodeFirst(key.subarray(1))
  const link = decodeLink(end.length > 0 ? end : value)
  return { ...link, child: CID.createV1(link.codec, multihash) }
}

export class BlockIndex {
  readonly #store: Sublevel
  readonly #content: Pick<Content, 'stored' | 'has'>
  /** The blocks whose links are read next, and by multihash those that this node lacks. */
  readonly #ready: CID[] = []
  readonly #missing = new Map<string, CID[]>()
  /** Blocks that were found to lie in a scope with all below them. A reader asks for their links next. */
  readonly #opened = new BoundedMap<string, true>(MAX_OPENED)
  #rowsLeft: number

  constructor(store: Sublevel, content: Pick<Content, 'stored' | 'has'>) {
    this.#store = store
    this.#content = content
    this.#rowsLeft = Number(Buffer.from(store.getSync('n') ?? `${MIN_ROWS_PER_SWEEP}`).toString())
  }

  async open(signal: AbortSignal): Promise<void> {
    // A sweep that was cut off may have left a root without its blocks.
    if (this.isSweepDue) await this.sweep(() => false, signal)
    else await this.#load()
  }

  async #load(): Promise<void> {
    this.#ready.length = 0
    this.#missing.clear()
    this.#opened.clear()
    for await (const key of this.#store.keys(rowsUnder(keyFrom('q')))) this.#ready.push(blockIn(key).cid)
  }

  get isBehind(): boolean {
    return this.#ready.length > 0
  }

  /** Whether the index has doubled since the last sweep. */
  get isSweepDue(): boolean {
    return this.#rowsLeft <= 0
  }

  /** Answers from a few single rows. A block for which it answers false may be in the scope nevertheless. */
  isKnownIn({ scope, cid }: ScopedBlock): boolean {
    const path: CID[] = []
    for (let block = cid; path.length < MAX_FIRST_LINKS;) {
      const row = this.#store.getSync(keyFrom('f', rawOf(block)))
      const link = row && decodeLink(row)
      if (link === undefined || (block !== cid && link.codec !== block.code)) break
      path.push((block = link.parent))
      if (!this.#opened.has(openedKey(scope, block)) && !this.#has(keyFrom('r', block.bytes, scope))) continue
      for (const above of path) this.#opened.set(openedKey(scope, above), true)
      return true
    }
    return this.#has(keyFrom('b', rawOf(cid), scope))
  }

  /** Whether an indexed block links to this one. It reads one row. */
  isLinked(cid: CID): boolean {
    return this.#has(keyFrom('f', rawOf(cid)))
  }

  /** Yields each scope of a block once, by a search through the blocks above it. */
  async *scopesOf(cid: CID): AsyncGenerator<string> {
    const [scopes, seen] = [new Set<string>(), new Set<string>()]
    const isNew = (scope: string): boolean => scopes.size < scopes.add(scope).size
    yield* (await this.#scopesUnder(keyFrom('b', rawOf(cid)))).filter(isNew)
    type Step = { cid: CID; below: Step | undefined }
    const waiting: Step[] = (await this.#linksTo(cid)).map(({ parent }) => ({ cid: parent, below: undefined }))
    for (let step = waiting.pop(); step !== undefined; step = waiting.pop()) {
      if (seen.size === seen.add(keyOf(step.cid.bytes)).size) continue
      for (const scope of (await this.#scopesUnder(keyFrom('r', step.cid.bytes))).filter(isNew)) {
        for (let on: Step | undefined = step; on; on = on.below) this.#opened.set(openedKey(scope, on.cid), true)
        yield scope
      }
      for (const { parent, codec } of await this.#linksTo(step.cid))
        if (codec === step.cid.code) waiting.push({ cid: parent, below: step })
    }
  }

  async #scopesUnder(prefix: Uint8Array): Promise<string[]> {
    return (await keysOf(this.#store, rowsUnder(prefix))).map((key) => blockIn(key).scope)
  }

  async #linksTo(cid: CID): Promise<Link[]> {
    const [first, prefix] = [this.#store.getSync(keyFrom('f', rawOf(cid))), keyFrom('e', rawOf(cid))]
    const further = (await keysOf(this.#store, rowsUnder(prefix))).map((key) => key.subarray(prefix.length))
    return (first === undefined ? further : [first, ...further]).map(decodeLink)
  }

  /** Adds blocks. Later steps add all that they link to, unless they are to stand alone. */
  async add(blocks: readonly ScopedBlock[], { areAlone = false } = {}): Promise<void> {
    const batch = new Batch()
    for (const { scope, cid } of blocks) {
      this.#putNew(batch, keyFrom('b', rawOf(cid), scope))
      if (areAlone || isLeaf(cid)) continue
      this.#putNew(batch, keyFrom('r', cid.toV1().bytes, scope))
      this.#want(batch, cid.toV1())
    }
    await this.#commit(batch)
  }

  /** Reads the links of some blocks. The newest go first, because a peer is likely to be waiting for them. */
  async step(): Promise<void> {
    const batch = new Batch()
    const read = async (cid: CID): Promise<void> => {
      const key = keyOf(cid.multihash.bytes)
      // The block counts as missing first, because it may arrive while it is being looked for.
      this.#missing.set(key, [...(this.#missing.get(key) ?? []), cid])
      const bytes = await this.#content.stored(cid, 'checksum').catch(() => undefined)
      if (bytes === undefined) return
      const others = this.#missing.get(key)?.filter((one) => one !== cid) ?? []
      if (others.length === 0) this.#missing.delete(key)
      else this.#missing.set(key, others)
      for (const child of followedLinks(cid, bytes)) {
        const [raw, link] = [rawOf(child), Buffer.concat([cid.bytes, varint(child.code)])]
        if (!this.#putNew(batch, keyFrom('f', raw), link)) this.#putNew(batch, keyFrom('e', raw, link))
        if (!isLeaf(child)) this.#want(batch, child)
      }
      batch.writes.push({ type: 'del', key: keyFrom('q', cid.bytes) })
    }
    await Promise.all(this.#ready.splice(-BLOCKS_PER_STEP).map(read))
    await this.#commit(batch)
  }

  #want(batch: Batch, cid: CID): void {
    if (!this.#putNew(batch, keyFrom('k', cid.bytes))) return
    batch.writes.push({ type: 'put', key: keyFrom('q', cid.bytes), value: NONE })
    batch.wanted.push(cid)
  }

  /** @returns false if the row exists */
  #putNew({ writes, keys }: Batch, key: Uint8Array, value: Uint8Array = NONE): boolean {
    if (keys.size === keys.add(keyOf(key)).size || this.#has(key)) return false
    this.#rowsLeft--
    writes.push({ type: 'put', key, value })
    return true
  }

  #has(key: Uint8Array): boolean {
    return this.#store.getSync(key) !== undefined
  }

  async #commit({ writes, wanted }: Batch): Promise<void> {
    if (writes.length === 0) return
    await this.#write(writes)
    for (const cid of wanted) this.#ready.push(cid)
  }

  noteStored({ multihash }: CID): void {
    if (this.#missing.size === 0) return
    this.#ready.push(...(this.#missing.get(keyOf(multihash.bytes)) ?? []))
    this.#missing.delete(keyOf(multihash.bytes))
  }

  get missingCount(): number {
    return this.#missing.size
  }

  /** Lets the next steps look for the missing blocks again. Call it between steps. */
  retryMissing(): void {
    for (const cid of this.#missing.values().flatMap((cids) => cids)) this.#ready.push(cid)
    this.#missing.clear()
  }

  /** Deletes the rows that are no longer needed. Call it between steps. */
  async sweep(isLive: (scope: string) => boolean, signal: AbortSignal): Promise<void> {
    const reached = await this.#reachedFrom(isLive, signal)
    const isNeeded = (letter: string, key: Uint8Array, value: Uint8Array): boolean | Promise<boolean> => {
      if ('ef'.includes(letter)) return reached.has(keyOf(linkIn(key, value).parent.bytes))
      if ('kq'.includes(letter)) return reached.has(keyOf(key.subarray(1)))
      const { cid, scope } = blockIn(key)
      return scope.startsWith(GIVEN) ? this.#content.has(cid) : isLive(scope)
    }
    const writes: Write[] = []
    let kept = 0
    // The rows under `w` are what 0.9.0 had yet to read.
    for (const letter of 'brefkqw')
      for await (const [key, value] of this.#store.entries(rowsUnder(keyFrom(letter)))) {
        signal.throwIfAborted()
        if (await isNeeded(letter, key, value)) kept++
        else if (writes.push({ type: 'del', key }) === ROWS_PER_BATCH) await this.#write(writes.splice(0))
      }
    this.#rowsLeft = Math.max(kept, MIN_ROWS_PER_SWEEP)
    await this.#write(writes)
    await this.#load()
  }

  /** Returns the blocks with links that lie below the roots of live scopes. */
  async #reachedFrom(isLive: (scope: string) => boolean, signal: AbortSignal): Promise<Set<string>> {
    const [reached, children] = [new Set<string>(), new Map<string, string[]>()]
    for await (const key of this.#store.keys(rowsUnder(keyFrom('r')))) {
      const { cid, scope } = blockIn(key)
      if (isLive(scope)) reached.add(keyOf(cid.bytes))
    }
    for (const letter of reached.size === 0 ? '' : 'ef')
      for await (const [key, value] of this.#store.entries(rowsUnder(keyFrom(letter)))) {
        signal.throwIfAborted()
        const { parent, child } = linkIn(key, value)
        if (!isLeaf(child)) children.getOrInsert(keyOf(parent.bytes), []).push(keyOf(child.bytes))
      }
    for (const parent of reached) for (const child of children.get(parent) ?? []) reached.add(child)
    return reached
  }

  #write(writes: Write[]): Promise<void> {
    const count: Write = { type: 'put', key: 'n', value: Buffer.from(`${this.#rowsLeft}`) }
    return this.#store.batch([...writes, count], { sync: false })
  }
}

/** The rows of one write, and the blocks whose links are to be read after it. */
class Batch {
  readonly writes: Write[] = []
  readonly keys = new Set<string>()
  readonly wanted: CID[] = []
}
