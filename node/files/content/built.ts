import { createHash } from 'node:crypto'
import { CID } from 'multiformats/cid'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { BlockStore } from './blocks/index.ts'

export const BUILT_BATCH = 1000
const MAX_ABSENT = 1_000_000
const BUILT = 'built/'
const INHERITED = 'inherited/'

/** `inherited` means that the block was in the store of a release that kept no records. */
export type BuildRecord = 'built' | 'inherited' | 'none'

/** Hashes that find the records of a CID. Other nodes may see them, because they are not enough to fetch a block. */
export interface RecordKeys {
  /** It covers the codec, because the same bytes have other links under another codec. */
  root: string
  block: string
}

const hashOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('base64url')

export function recordKeysOf(cid: CID): RecordKeys {
  return { root: hashOf(cid.toV1().bytes), block: hashOf(cid.multihash.bytes) }
}

/**
 * Records the roots for which this node was given every byte. Such a root cannot link to content that its author does not
 * have, so it may be published. A lost record only makes publishing ask for a confirmation.
 */
export class BuiltRoots {
  readonly #records: Sublevel
  readonly #store: Pick<BlockStore, 'has' | 'list' | 'count'>

  constructor(records: Sublevel, store: Pick<BlockStore, 'has' | 'list' | 'count'>) {
    this.#records = records
    this.#store = store
  }

  async add(cids: readonly CID[]): Promise<void> {
    for (let at = 0; at < cids.length; at += BUILT_BATCH) {
      const values = cids.slice(at, at + BUILT_BATCH).map((cid) => cid.toV1().bytes)
      const writes = values.map((value) => ({ type: 'put' as const, key: BUILT + hashOf(value), value }))
      await this.#records.batch(writes, { sync: false })
    }
  }

  async find({ root, block }: RecordKeys): Promise<BuildRecord> {
    if (await this.#records.has(BUILT + root)) return 'built'
    return (await this.#records.has(INHERITED + block)) ? 'inherited' : 'none'
  }

  /** Records every block of the store. Call it before this release stores its first block. */
  async inherit(): Promise<void> {
    // This waits until an index that is being rebuilt is whole.
    await this.#store.count()
    const [limit, value] = [BUILT_BATCH, Uint8Array.of(1)]
    for (let page = await this.#store.list({ limit }); page.length > 0;) {
      const hashes = page.map(({ cid }) => cid.multihash.bytes)
      const writes = hashes.map((hash) => ({ type: 'put' as const, key: INHERITED + hashOf(hash), value }))
      page = await this.#store.list({ after: hashes.at(-1)!, limit })
      await this.#records.batch(writes, { sync: page.length === 0 })
    }
  }

  /** Other members may still hold a root that has left this store, so it is forgotten only beyond a limit. */
  async sweep(signal: AbortSignal): Promise<void> {
    let absent = 0
    for await (const [key, cid] of this.#records.entries({ gt: BUILT, lt: INHERITED })) {
      signal.throwIfAborted()
      if (!(await this.#store.has(CID.decode(cid))) && ++absent > MAX_ABSENT)
        await this.#records.del(key, { sync: false })
    }
  }
}
