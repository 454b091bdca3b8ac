import type { CID } from 'multiformats/cid'
import { CodedError, codeOf } from '../shared/errors.ts'
import { LEASE_MS, MAX_LEASES_PER_PEER } from './constants.ts'
import type { Lease } from './serve-push.ts'

interface Held {
  peer: string
  timer: NodeJS.Timeout | undefined
  /** The block that came last: the root of what was pushed. It has version 1, as the roots of pins have. */
  root: CID | undefined
}

/**
 * Holds the blocks of each push until its root is pinned, but no longer than LEASE_MS after the push ends, which is the
 * time that the pin is allowed to take.
 */
export class Leases {
  readonly #open: () => Lease
  readonly #isPinned: (cid: CID) => Promise<boolean>
  readonly #held = new Map<Lease, Held>()

  constructor(open: () => Lease, isPinned: (cid: CID) => Promise<boolean> = async () => false) {
    this.#isPinned = isPinned
    this.#open = open
  }

  /** @throws {CodedError} E_BLOCKS_BUSY when the peer has as many leases as it may */
  async run(peer: string, push: (lease: Lease) => Promise<CID | undefined>): Promise<void> {
    if (this.#isAtLimit(peer)) await this.#releaseOldestPinned(peer)
    if (this.#isAtLimit(peer))
      throw new CodedError('E_BLOCKS_BUSY', 'too many pushes from this peer are not yet pinned')
    const lease = this.#open()
    const held: Held = { peer, timer: undefined, root: undefined }
    this.#held.set(lease, held)
    try {
      held.root = (await push(lease))?.toV1()
    } catch (error) {
      // The pusher knows that it must keep its blocks, and the part that came would keep all other content out.
      if (['E_QUOTA', 'E_DISK_FULL'].includes(codeOf(error))) this.#release(lease)
      throw error
    } finally {
      if (this.#held.has(lease)) held.timer = setTimeout(() => this.#release(lease), LEASE_MS).unref()
    }
  }

  /** Called when the pin of `root` has all its blocks, or was removed. */
  settled(root: CID | string, peer?: string): void {
    const pinned = typeof root === 'string' ? root : root.toV1()
    for (const [lease, held] of this.#held)
      if (held.root?.toString() === String(pinned) && (peer ?? held.peer) === held.peer) this.#release(lease)
  }

  stop(): void {
    for (const lease of this.#held.keys()) this.#release(lease)
  }

  #isAtLimit(peer: string): boolean {
    return [...this.#held.values()].filter((held) => held.peer === peer).length >= MAX_LEASES_PER_PEER
  }

  /**
   * No pin settles after the push of a root that was pinned already. Such a lease ends only when its place is needed,
   * because the push may have had other roots, whose pins are still to come.
   */
  async #releaseOldestPinned(peer: string): Promise<void> {
    for (const [lease, { peer: pusher, root }] of this.#held)
      if (pusher === peer && root !== undefined && (await this.#isPinned(root)) && this.#held.has(lease))
        return this.#release(lease)
  }

  #release(lease: Lease): void {
    clearTimeout(this.#held.get(lease)?.timer)
    if (this.#held.delete(lease)) lease.release()
  }
}
