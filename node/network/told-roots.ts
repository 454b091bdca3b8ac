import type { CID } from 'multiformats/cid'
import { keyOf } from '../../protocols/shared/key-of.ts'
import { MAX_PROVIDER_RECORDS_PER_PEER } from './limits.ts'

/** By then records may have expired at the peer, and made room. */
export const TOLD_MS = 3_600_000

/**
 * What each connected peer was told of lately. A peer keeps only so many roots of one provider, and to drop a further one
 * costs it nearly as much as to keep it.
 */
export class ToldRoots {
  readonly #peers = new Map<string, { roots: Set<string>; since: number }>()
  readonly #now: () => number

  constructor(now = (): number => performance.now()) {
    this.#now = now
  }

  /** @returns those that are new to the peer, as far as it has room; they count as told from now on */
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

  /** It did not hear them, or has gone and may come back with an empty store. */
  forget(peerId: string): void {
    this.#peers.delete(peerId)
  }
}
