import { ACCEPT, ignore, reject, type Verdict } from '../shared/verdict.ts'
import { MAX_RATED_PEERS } from './constants.ts'

export interface Rate {
  readonly bytesPerSecond: number
  readonly framesPerSecond: number
}

/** The burst size, in seconds of the rate. */
const BURST_S = 2

interface Spent {
  /** How far the peer has run ahead of the clock, in ms at its rate, for accepted and for dropped frames. */
  taken: { bytesUntil: number; framesUntil: number }
  droppedUntil: number
}

/**
 * Limits what each peer may send. Frames over the rate are dropped, and the peer is penalised once a whole burst has
 * been dropped. The state outlives streams and connections, and the least recently used peer is forgotten first.
 */
export class PeerRate {
  readonly #rate: Rate
  readonly #peers = new Map<string, Spent>()

  constructor(rate: Rate) {
    this.#rate = rate
  }

  /** @param nowMs - monotonic. @returns E_BFT_RATE for what is to be dropped, E_BFT_FLOOD where that is abuse */
  spend(peer: string, bytes: number, nowMs: number): Verdict {
    const spent = this.#of(peer)
    const { taken } = spent
    const most = nowMs + BURST_S * 1000
    const bytesUntil = Math.max(taken.bytesUntil, nowMs) + (bytes * 1000) / this.#rate.bytesPerSecond
    const framesUntil = Math.max(taken.framesUntil, nowMs) + 1000 / this.#rate.framesPerSecond
    if (bytesUntil <= most && framesUntil <= most) {
      spent.taken = { bytesUntil, framesUntil }
      return ACCEPT
    }
    const cost = Math.max(bytes / this.#rate.bytesPerSecond, 1 / this.#rate.framesPerSecond) * 1000
    spent.droppedUntil = Math.max(spent.droppedUntil, nowMs) + cost
    if (spent.droppedUntil <= most) return ignore('E_BFT_RATE')
    spent.droppedUntil = nowMs
    return reject('E_BFT_FLOOD')
  }

  /** Charges a peer for work whose cost was not known in advance. Its next request has to wait for that cost. */
  charge(peer: string, bytes: number, nowMs: number): void {
    const { taken } = this.#of(peer)
    taken.bytesUntil = Math.max(taken.bytesUntil, nowMs) + (bytes * 1000) / this.#rate.bytesPerSecond
  }

  #of(peer: string): Spent {
    const spent = this.#peers.get(peer) ?? { taken: { bytesUntil: 0, framesUntil: 0 }, droppedUntil: 0 }
    this.#peers.delete(peer)
    this.#peers.set(peer, spent)
    if (this.#peers.size > MAX_RATED_PEERS) this.#peers.delete(this.#peers.keys().next().value!)
    return spent
  }
}
