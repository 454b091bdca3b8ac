/**
 * Leads from a block to the scopes that contain it. A row gives no access by itself, because the audience of its scope is
 * checked at each request. The index is a cache, so it is written without a sync.
 *
 * | key                 | value                                        |
 * |---------------------|----------------------------------------------|
 * | `b` raw CID scope   | 1 if the block's links are followed, or none |
 * | `w` CID scope       | none: the block's links are yet to be read   |
 * | `n`                 | the rows that may be written before a sweep  |
 */
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { concat } from 'uint8arrays/concat'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import type { Sublevel, Write } from '../../base/storage/sublevel.ts'
import { followedLinks, isLeaf, rowsUnder, type Content } from '../content/index.ts'

/** A scope that begins so has single blocks, which stay in it for as long as they are stored. */
export const GIVEN = 'given:'

const BLOCKS_PER_STEP = 64
const ROWS_PER_BATCH = 4096
const MIN_ROWS_PER_SWEEP = 65_536
const [NONE, FOLLOWED] = [new Uint8Array(), Uint8Array.of(1)]

export interface ScopedBlock {
  scope: string
  cid: CID
}

const keyFrom = (letter: string, bytes: Uint8Array = NONE, scope = ''): Uint8Array =>
  concat([Buffer.from(letter), bytes, Buffer.from(scope)])
const rowKey = ({ scope, cid }: ScopedBlock): Uint8Array => keyFrom('b', CID.createV1(RAW, cid.multihash).bytes, scope)
const wantedKey = ({ scope, cid }: ScopedBlock): Uint8Array => keyFrom('w', cid.bytes, scope)

function blockIn(key: Uint8Array): ScopedBlock {
  const [cid, scope] = CID.decodeFirst(key.subarray(1))
  return { cid, scope: Buffer.from(scope).toString() }
}

export class BlockIndex {
  readonly #store: Sublevel
  readonly #content: Pick<Content, 'stored' | 'has'>
  /** The blocks whose links are read next, and by multihash those that this node lacks. */
  readonly #ready: ScopedBlock[] = []
  readonly #missing = new Map<string, ScopedBlock[]>()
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
    for await (const key of this.#store.keys(rowsUnder(keyFrom('w')))) this.#ready.push(blockIn(key))
  }

  get isBehind(): boolean {
    return this.#ready.length > 0
  }

  /** Whether the index has doubled since the last sweep. */
  get isSweepDue(): boolean {
    return this.#rowsLeft <= 0
  }

  has(block: ScopedBlock): boolean {
    return this.#store.getSync(rowKey(block)) !== undefined
  }

  async *scopesOf(cid: CID): AsyncGenerator<string> {
    for await (const key of this.#store.keys(rowsUnder(rowKey({ scope: '', cid })))) yield blockIn(key).scope
  }

  /** Adds blocks. Later steps add all that they link to, unless they are to stand alone. */
  async add(blocks: readonly ScopedBlock[], { areAlone = false } = {}, also: Write[] = []): Promise<void> {
    const [writes, wanted] = [also, [] as ScopedBlock[]]
    for (const block of blocks) {
      const [key, isFollowed] = [rowKey(block), !areAlone && !isLeaf(block.cid)]
      if ((this.#store.getSync(key)?.length ?? -1) >= Number(isFollowed)) continue
      this.#rowsLeft--
      writes.push({ type: 'put', key, value: isFollowed ? FOLLOWED : NONE })
      if (!isFollowed) continue
      writes.push({ type: 'put', key: wantedKey(block), value: NONE })
      wanted.push(block)
    }
    if (writes.length === 0) return
    await this.#write(writes)
    for (const block of wanted) this.#ready.push(block)
  }

  /** Reads the links of some blocks. The newest go first, because a peer is likely to be waiting for them. */
  async step(): Promise<void> {
    const [links, done] = [new Map<string, ScopedBlock>(), [] as Write[]]
    const read = async (block: ScopedBlock): Promise<void> => {
      const { scope, cid } = block
      const key = keyOf(cid.multihash.bytes)
      // The block counts as missing first, because it may arrive while it is being looked for.
      this.#missing.set(key, [...(this.#missing.get(key) ?? []), block])
      const bytes = await this.#content.stored(cid, 'checksum').catch(() => undefined)
      if (bytes === undefined) return
      const others = this.#missing.get(key)?.filter((one) => one !== block) ?? []
      if (others.length === 0) this.#missing.delete(key)
      else this.#missing.set(key, others)
      for (const link of followedLinks(cid, bytes)) links.set(keyOf(link.bytes) + scope, { scope, cid: link })
      done.push({ type: 'del', key: wantedKey(block) })
    }
    await Promise.all(this.#ready.splice(-BLOCKS_PER_STEP).map(read))
    // A block that is linked both with and without its own links must end up as followed.
    const leavesFirst = [...links.values()].sort((a, b) => Number(isLeaf(b.cid)) - Number(isLeaf(a.cid)))
    await this.add(leavesFirst, {}, done)
  }

  noteStored({ multihash }: CID): void {
    if (this.#missing.size === 0) return
    this.#ready.push(...(this.#missing.get(keyOf(multihash.bytes)) ?? []))
    this.#missing.delete(keyOf(multihash.bytes))
  }

  /** Deletes the rows that are no longer needed. Call it between steps. */
  async sweep(isLive: (scope: string) => boolean, signal: AbortSignal): Promise<void> {
    const writes: Write[] = []
    let kept = 0
    for (const letter of ['b', 'w'])
      for await (const key of this.#store.keys(rowsUnder(keyFrom(letter)))) {
        signal.throwIfAborted()
        const { cid, scope } = blockIn(key)
        if (scope.startsWith(GIVEN) ? await this.#content.has(cid) : isLive(scope)) kept++
        else if (writes.push({ type: 'del', key }) === ROWS_PER_BATCH) await this.#write(writes.splice(0))
      }
    this.#rowsLeft = Math.max(kept, MIN_ROWS_PER_SWEEP)
    await this.#write(writes)
    await this.#load()
  }

  #write(writes: Write[]): Promise<void> {
    const count: Write = { type: 'put', key: 'n', value: Buffer.from(`${this.#rowsLeft}`) }
    return this.#store.batch([...writes, count], { sync: false })
  }
}
