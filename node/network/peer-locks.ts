import type { AbortOptions, PeerId, PeerStore } from '@libp2p/interface'
import { KeyQueue } from '../../protocols/shared/key-queue.ts'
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
  const queue = new KeyQueue()
  store.getReadLock = store.getWriteLock = async (peerId, { signal } = {}) => {
    signal?.throwIfAborted()
    // The task lasts until the holder of the lock calls its `resolve`.
    const granted = new Promise<() => void>(
      (grant) => void queue.run(peerId.toString(), () => new Promise<void>(grant)),
    )
    try {
      return await (signal === undefined ? granted : unlessAborted(granted, signal))
    } catch (error) {
      void granted.then((release) => release())
      throw error
    }
  }
}
