import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import type { Content, Lease } from '../content/index.ts'
import type { Sublevel } from '../storage/sublevel.ts'
import type { OutsideBlocks } from './dag-fetch.ts'

const MAX_ABSENT = 1_000_000

/** Remembers which blocks of the store came from outside, so that a fetch can resume without trusting any others. */
export class Origins {
  readonly #content: Content
  readonly #store: Sublevel

  constructor(content: Content, store: Sublevel) {
    this.#content = content
    this.#store = store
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
      },
    }
  }

  /** Other members may still hold a block that has left this store, so it is forgotten only beyond a limit. */
  async sweep(signal: AbortSignal): Promise<void> {
    let absent = 0
    for await (const key of this.#store.keys()) {
      signal.throwIfAborted()
      const cid = CID.createV1(raw.code, Digest.decode(key))
      const isGone = !(await this.#content.local.isHeld(cid)) && !(await this.#content.has(cid))
      if (isGone && ++absent > MAX_ABSENT) await this.#store.del(key, { sync: false })
    }
  }
}
