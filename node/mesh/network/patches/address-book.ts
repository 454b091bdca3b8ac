// libp2p reads a peer's record from disk for each use and writes each change at once, many times for one connection. A
// service that cannot write its change to a full disk does not stop.
// Tests: test/unit/mesh/network/address-book.test.ts
import { NotFoundError } from '@libp2p/interface'
import type { AbortOptions, Peer, PeerData, PeerId, PeerQuery, PeerStore } from '@libp2p/interface'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { MAX_ADDRESSES_PER_PEER } from '../limits.ts'
import { copyOf, emptyPeer, isSamePeer, merged, patched } from '../peers/peer-changes.ts'

/** Peers kept in memory; the one unused for longest goes first. */
export const MAX_CACHED_PEERS = 256
/** A peer with more addresses is read from disk each time, until the sweep trims them. */
const MAX_CACHED_ADDRESSES = 2 * MAX_ADDRESSES_PER_PEER

interface Update {
  peer: Peer
  previous: Peer | undefined
  updated: boolean
}

/** The internal store of @libp2p/peer-store, which its types do not expose. */
interface DiskStore {
  load(id: PeerId): Promise<Peer>
  save(id: PeerId, data: PeerData): Promise<Update>
  delete(id: PeerId): Promise<void>
  all(query?: PeerQuery): AsyncIterable<Peer>
}

interface Cached {
  id: PeerId
  /** Undefined if the peer is not on disk either. */
  peer: Peer | undefined
  isDirty: boolean
}

/** Puts a write-back cache under libp2p's peer store. Its owner flushes it once libp2p has stopped. */
export function cacheAddressBook(peerStore: PeerStore): AddressBook {
  const inner = peerStore as unknown as { store: DiskStore }
  const book = new AddressBook(inner.store)
  inner.store = book
  return book
}

const ignore = (): void => {}

const noLock = async (_: PeerId, options?: AbortOptions): Promise<() => void> => {
  options?.signal?.throwIfAborted()
  return ignore
}

/**
 * This cache writes new addresses at once. Protocols, merged tags and metadata wait in memory, because the next
 * connection supplies them again.
 */
export class AddressBook {
  /** The queue replaces these locks. */
  readonly getReadLock = noLock
  readonly getWriteLock = noLock
  /** The library tracks connections only to postpone the expiry of records, and ours never expire. */
  readonly markConnected = ignore
  readonly markDisconnected = ignore
  readonly connectionGeneration = ignore
  readonly connectedPeers = (): never[] => []
  readonly #disk: DiskStore
  readonly #queue = new KeyedLock()
  readonly #cache = new Map<string, Cached>()
  /** Peers that were evicted from the cache and are not yet on disk. */
  readonly #evicted = new Map<string, Cached>()

  constructor(disk: DiskStore) {
    this.#disk = disk
  }

  has(id: PeerId): Promise<boolean> {
    return this.#inTurn(id, async () => (await this.#read(id)) !== undefined)
  }

  async load(id: PeerId): Promise<Peer> {
    const peer = await this.#inTurn(id, () => this.#read(id))
    if (peer === undefined) throw new NotFoundError()
    return peer
  }

  save(id: PeerId, data: PeerData): Promise<Update> {
    return this.#update(id, () => this.#write(id, data))
  }

  patch(id: PeerId, data: PeerData): Promise<Update> {
    const { protocols, ...others } = data
    return this.#update(id, (before) => {
      const isOfProtocols = protocols !== undefined && Object.keys(others).length === 0
      if (!isOfProtocols || !isCacheable(before)) return this.#write(id, patched(before, data))
      // Each libp2p service does this as it stops, and would keep running if a full disk refused the write.
      const peer = { ...before, protocols: [...new Set(protocols)] }
      this.#keep({ id, peer, isDirty: true })
      return peer
    })
  }

  merge(id: PeerId, data: PeerData): Promise<Update> {
    return this.#update(id, (before) => {
      const cached = this.#cached(id)
      const isOnDisk = cached?.peer !== undefined && !cached.isDirty
      const peer = merged(before, data)
      if (peer.addresses.length > before.addresses.length || !isCacheable(peer)) return this.#write(id, peer)
      this.#keep({ id, peer, isDirty: !isOnDisk || isWorthWriting(before, peer, data) })
      return peer
    })
  }

  delete(id: PeerId): Promise<void> {
    return this.#inTurn(id, () => {
      this.#forget(id)
      return this.#disk.delete(id)
    })
  }

  async *all(query?: PeerQuery): AsyncGenerator<Peer> {
    await this.#evictTo(0)
    yield* this.#disk.all(query)
  }

  /** Waits for all calls, and writes what they have left in memory. */
  async flush(): Promise<void> {
    await this.#queue.idle()
    await this.#evictTo(0)
  }

  #update(id: PeerId, change: (before: Peer) => Peer | Promise<Peer>): Promise<Update> {
    return this.#inTurn(id, async () => {
      // An unreadable record is overwritten, as the library does.
      const previous = await this.#read(id).catch(() => undefined)
      const peer = copyOf(await change(previous ?? emptyPeer(id)))
      return { peer, previous, updated: previous === undefined || !isSamePeer(previous, peer) }
    })
  }

  /** A caller that fills the cache waits until the evicted peers are written. */
  async #inTurn<T>(id: PeerId, task: () => Promise<T>): Promise<T> {
    try {
      return await this.#queue.run(id.toString(), undefined, task)
    } finally {
      if (this.#cache.size > MAX_CACHED_PEERS) await this.#evictTo(MAX_CACHED_PEERS)
    }
  }

  /** @returns a copy, which the caller may change */
  async #read(id: PeerId): Promise<Peer | undefined> {
    const cached = this.#cached(id) ?? {
      id,
      peer: await this.#disk.load(id).catch(unlessNotFound),
      isDirty: false,
    }
    this.#keep(cached)
    return cached.peer && copyOf(cached.peer)
  }

  async #write(id: PeerId, data: PeerData): Promise<Peer> {
    const { peer } = await this.#disk.save(id, data)
    this.#keep({ id, peer, isDirty: false })
    return peer
  }

  #cached(id: PeerId): Cached | undefined {
    return this.#cache.get(id.toString()) ?? this.#evicted.get(id.toString())
  }

  #keep(cached: Cached): void {
    this.#forget(cached.id)
    if (cached.peer === undefined || isCacheable(cached.peer)) this.#cache.set(cached.id.toString(), cached)
  }

  #forget(id: PeerId): void {
    this.#cache.delete(id.toString())
    this.#evicted.delete(id.toString())
  }

  async #evictTo(size: number): Promise<void> {
    const writes: Promise<void>[] = []
    for (const [key, cached] of this.#cache) {
      if (this.#cache.size <= size) break
      this.#cache.delete(key)
      if (!cached.isDirty) continue
      this.#evicted.set(key, cached)
      writes.push(this.#queue.run(key, undefined, () => this.#writeBack(cached.id)))
    }
    await Promise.all(writes)
  }

  /** Writes the peer's current state. A failure comes from the database, which then stops the node. */
  async #writeBack(id: PeerId): Promise<void> {
    const cached = this.#cached(id)
    if (cached?.isDirty === true) await this.#disk.save(id, cached.peer!).catch(() => undefined)
    this.#forget(id)
  }
}

/** A write renews a peer's addresses. A stream to the peer justifies that, but a failed dial does not. */
function isWorthWriting(before: Peer, after: Peer, { protocols, metadata }: PeerData): boolean {
  if (metadata !== undefined && 'last-dial-failure' in metadata) return false
  return protocols !== undefined || !isSamePeer(before, after)
}

function isCacheable({ addresses }: Peer): boolean {
  return addresses.length <= MAX_CACHED_ADDRESSES
}

export function unlessNotFound(error: unknown): undefined {
  if (!(error instanceof Error && error.name === 'NotFoundError')) throw error
}
