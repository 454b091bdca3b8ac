import type { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { MAX_PROVIDER_RECORDS_PER_PEER } from '../limits.ts'

/** By then records may have expired at the peer, and made room. */
export const TOLD_MS = 3_600_000

/**
 * Tracks the roots that were recently announced to each connected peer. A peer stores a limited number of roots for
 * each provider, and dropping a further one costs it nearly as much as storing it.
 */
export class ToldRoots {
  readonly #peers = new Map<string, { roots: Set<string>; since: number }>()
  readonly #now: () => number

  constructor(now = (): number => performance.now()) {
    this.#now = now
  }

  /** @returns the roots that are new to the peer and fit within its limit; they now count as announced */
  takeNews(peerId: string, roots: readonly CID[]): CID[] {
    let told = this.#peers.get(peerId)
    if (told === undefined || this.#now() - told.since >= TOLD_MS) told = { roots: new Set(), since: this.#now() }
    this.#peers.set(peerId, told)
    const news: CID[] = []
    for (const root of roots) {
      const key = keyOf(root.multihash.bytes)
      if (told.roots.has(key) || told.roots.size >= MAX_PROVIDER_RECORDS_PER_PEER) continue
      told.roots.add(key)
      news.push(root)
    }
    return news
  }

  /** Call this when the peer missed an announcement, or has left and may return with an empty store. */
  forget(peerId: string): void {
    this.#peers.delete(peerId)
  }
}
