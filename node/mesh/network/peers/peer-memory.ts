import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { MAX_ADDRESSES_PER_PEER, MAX_ADDRESS_BYTES } from '../limits.ts'

/** Peers kept on disk: enough to find the mesh again when every bootstrap peer is gone. */
export const MAX_GOOD_PEERS = 64
const SAVE_INTERVAL_MS = 10_000
/** The interval while nothing changes but the times at which peers were seen. */
const UNCHANGED_INTERVAL_MS = 3_600_000
const KEY = 'peers'

export interface GoodPeer {
  peerId: string
  /** Multiaddrs without `/p2p`. */
  addresses: string[]
  /** Unix milliseconds at which it was last seen doing well. */
  seen: number
}

const peersCodec = defineCodec<GoodPeer[]>(
  'good peers',
  1_048_576,
  z
    .array(
      z.strictObject({
        peerId: z.string().max(128),
        addresses: z.array(z.string().max(4 * MAX_ADDRESS_BYTES)).max(MAX_ADDRESSES_PER_PEER),
        seen: z.int().nonnegative(),
      }),
    )
    .max(MAX_GOOD_PEERS),
)

/** The last 64 peers with which status was exchanged, the latest last. */
export class PeerMemory {
  readonly #store: Pick<Sublevel, 'get' | 'put'>
  readonly #now: () => number
  readonly #peers = new BoundedMap<string, GoodPeer>(MAX_GOOD_PEERS)
  #savedAt = -Infinity
  #hasChanged = false

  constructor(store: Pick<Sublevel, 'get' | 'put'>, now = () => performance.now()) {
    this.#store = store
    this.#now = now
  }

  async load(): Promise<void> {
    const bytes = await this.#store.get(KEY)
    if (bytes === undefined) return
    for (const peer of peersCodec.decode(bytes)) this.#peers.set(peer.peerId, peer)
  }

  all(): GoodPeer[] {
    return [...this.#peers.values()]
  }

  /** @param peer - if it has no addresses, the known ones are kept, because an old address is better than none */
  remember(peer: GoodPeer): void {
    const known = this.#peers.get(peer.peerId)?.addresses
    const addresses = (peer.addresses.length > 0 ? peer.addresses : (known ?? [])).slice(0, MAX_ADDRESSES_PER_PEER)
    this.#hasChanged ||= known?.join() !== addresses.join()
    this.#peers.renew(peer.peerId, { ...peer, addresses })
  }

  forget(peerId: string): void {
    if (this.#peers.delete(peerId)) this.#hasChanged = true
  }

  /** At most one write in ten seconds, however often peers say hello; `save` at the end keeps the rest. */
  async saveSoon(): Promise<void> {
    const now = this.#now()
    if (now - this.#savedAt < (this.#hasChanged ? SAVE_INTERVAL_MS : UNCHANGED_INTERVAL_MS)) return
    this.#savedAt = now
    this.#hasChanged = false
    await this.save()
  }

  /** Best effort: losing the last changes costs nothing, so it is not synced. */
  async save(): Promise<void> {
    await this.#store.put(KEY, peersCodec.encode(this.all()), { sync: false })
  }
}
