import type { PeerId } from '@libp2p/interface'

/** A peer that has, or should have, the blocks of one operation. */
export interface Holder {
  readonly peer: PeerId
  /** It speaks bitswap alone. */
  isMute: boolean
  /** When it was last too silent or too slow for a run. */
  lateAtMs?: number
}

/** A holder is near if its round trip is at most twice that of the nearest one, plus this. */
const NEAR_MS = 20

export interface HolderFacts {
  /** Wants that the peer has not answered. */
  pending(peer: PeerId): number
  /** Infinity while the peer is not connected or not measured. */
  roundTripMs(peer: PeerId): number
}

/** The peers that one operation should ask for blocks. */
export class Holders {
  readonly #holders = new Map<string, Holder>()
  readonly #facts: HolderFacts
  #search: Promise<void> | undefined

  constructor(facts: HolderFacts, known: Iterable<PeerId> = []) {
    this.#facts = facts
    for (const peer of known) this.add(peer)
  }

  /**
   * Settles without an error when the current search ends. The peer that it finds is then asked for the other blocks
   * too. There is nothing to wait for if the peer that was found cannot be asked.
   */
  get search(): Promise<void> | undefined {
    return [...this.#holders.values()].some(({ isMute }) => isMute) ? undefined : this.#search
  }

  async searching<T>(search: Promise<T>): Promise<T> {
    const ended = search.then(
      () => undefined,
      () => undefined,
    )
    this.#search = ended
    try {
      return await search
    } finally {
      if (this.#search === ended) this.#search = undefined
    }
  }

  add(peer: PeerId): void {
    const key = peer.toString()
    if (!this.#holders.has(key)) this.#holders.set(key, { peer, isMute: false })
  }

  remove(peer: PeerId): void {
    this.#holders.delete(peer.toString())
  }

  /** Returns the least busy near holder among those that pass the test and have not been tried for this block. */
  next(tried: ReadonlySet<Holder>, isWanted: (holder: Holder) => boolean = () => true): Holder | undefined {
    const left = [...this.#holders.values()].filter(
      (holder) => !tried.has(holder) && !holder.isMute && isWanted(holder),
    )
    if (left.length <= 1) return left[0]
    const { pending } = this.#facts
    return this.#near(left).reduce((best, holder) => (pending(holder.peer) < pending(best.peer) ? holder : best))
  }

  /** Returns the near holders and then the others, each in the order in which they became known. */
  nearFirst(): Holder[] {
    const all = [...this.#holders.values()].filter(({ isMute }) => !isMute)
    return [...new Set([...this.#near(all), ...all])]
  }

  #near(holders: readonly Holder[]): Holder[] {
    const distances = holders.map(({ peer }) => this.#facts.roundTripMs(peer))
    const nearMs = 2 * Math.min(...distances) + NEAR_MS
    return holders.filter((_, at) => distances[at]! <= nearMs)
  }
}
