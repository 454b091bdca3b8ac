import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { fillsPooled, freeBuffer } from '../../../base/host/block-buffers.ts'
import type { Content, Lease } from '../../../files/content/index.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { OutsideBlocks } from './dag-fetch.ts'

const MAX_ABSENT = 1_000_000
const START_BYTES = 16

/** Names a block to other nodes. The start of its hash finds a record, but is not enough to fetch the block. */
export function startOf(cid: CID): string {
  return Buffer.from(cid.multihash.bytes.subarray(0, START_BYTES)).toString('hex')
}

/** Remembers which blocks of the store came from outside, so that a fetch can resume without trusting any others. */
export class Origins {
  readonly #content: Content
  readonly #store: Sublevel
  /** Blocks that may link to private content, although no source of this node has supplied them. */
  readonly #suspects: Sublevel

  constructor(content: Content, store: Sublevel, suspects: Sublevel) {
    this.#content = content
    this.#store = store
    this.#suspects = suspects
  }

  /** Whether a block came from a source, or is suspect. @param start - from `startOf` */
  async isForeign(start: string): Promise<boolean> {
    const gte = Buffer.from(start, 'hex')
    for (const store of [this.#store, this.#suspects])
      for await (const key of store.keys({ gte, limit: 1 })) if (gte.equals(key.subarray(0, START_BYTES))) return true
    return false
  }

  suspect(cid: CID): Promise<void> {
    return this.#suspects.put(cid.multihash.bytes, Uint8Array.of(1), { sync: false })
  }

  async clear(cids: readonly CID[]): Promise<void> {
    const writes = cids.map(({ multihash }) => ({ type: 'del' as const, key: multihash.bytes }))
    if (writes.length > 0) await this.#suspects.batch(writes, { sync: false })
  }

  isFromOutside(cid: CID): Promise<boolean> {
    return this.#store.has(cid.multihash.bytes)
  }

  /** @param lease - keeps the blocks from garbage collection until a pin holds them */
  blocks(lease: Lease): OutsideBlocks {
    return {
      get: async (cid) => {
        if (!(await this.isFromOutside(cid))) return undefined
        await lease.add(cid)
        return this.#content.stored(cid, 'checksum')
      },
      put: async (cid, bytes) => {
        // If a power cut loses this entry, the block is only fetched again.
        await this.#store.put(cid.multihash.bytes, Uint8Array.of(1), { sync: false })
        await this.#content.put(cid, bytes, lease)
        if (fillsPooled(bytes) || bytes.length === bytes.buffer.byteLength) freeBuffer(bytes)
      },
    }
  }

  /** Other members may still hold a block that has left this store, so it is forgotten only beyond a limit. */
  async sweep(signal: AbortSignal): Promise<void> {
    for (const store of [this.#store, this.#suspects]) await this.#sweep(store, signal)
  }

  async #sweep(store: Sublevel, signal: AbortSignal): Promise<void> {
    let absent = 0
    for await (const key of store.keys()) {
      signal.throwIfAborted()
      const cid = CID.createV1(raw.code, Digest.decode(key))
      const isGone = !(await this.#content.local.isHeld(cid)) && !(await this.#content.local.isStored(cid))
      if (isGone && ++absent > MAX_ABSENT) await store.del(key, { sync: false })
    }
  }
}
