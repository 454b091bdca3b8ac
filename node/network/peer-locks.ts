import type { AbortOptions, PeerId, PeerStore } from '@libp2p/interface'
import { unlessAborted } from '../../protocols/shared/unless-aborted.ts'

/** @returns what releases it */
type Lock = (peerId: PeerId, options?: AbortOptions) => Promise<() => void>

/** What the store of @libp2p/peer-store has, though its types do not say so. */
interface Locking {
  store: { getReadLock: Lock; getWriteLock: Lock }
}

/**
 * Gives the address book a plain lock for each peer. Its own builds two queues, timers and an error for each read, which
 * cost more than the read, and is shared by all nodes of a process.
 */
export function usePlainLocks(peerStore: PeerStore): void {
  const { store } = peerStore as unknown as Locking
  const last = new Map<string, Promise<void>>()
  store.getReadLock = store.getWriteLock = async (peerId, options) => {
    options?.signal?.throwIfAborted()
    const id = peerId.toString()
    const before = last.get(id)
    const { promise, resolve } = Promise.withResolvers<void>()
    last.set(id, promise)
    const release = (): void => {
      if (last.get(id) === promise) last.delete(id)
      resolve()
    }
    if (before === undefined) return release
    try {
      await (options?.signal === undefined ? before : unlessAborted(before, options.signal))
      return release
    } catch (error) {
      void before.then(release)
      throw error
    }
  }
}
