import { TokenBuckets, type Allowance } from '../shared/token-bucket.ts'
import { ACCEPT, ignore, reject, type Verdict } from '../shared/verdict.ts'
import { MAX_RATED_PEERS } from './constants.ts'

export interface Rate {
  readonly bytesPerSecond: number
  readonly framesPerSecond: number
}

/** The burst size, in seconds of the rate. */
const BURST_S = 2
const allowing = (ratePerSecond: number): Allowance => ({ ratePerSecond, burst: BURST_S * ratePerSecond })
/** Dropped frames are counted in the milliseconds that they are worth at the peer's rate. */
const DROPPED = allowing(1000)

/**
 * Limits what each peer may send. Frames over the rate are dropped, and the peer is penalised once a whole burst has
 * been dropped. The state outlives streams and connections, and the least recently used peer is forgotten first.
 */
export class PeerRate {
  readonly #byteRate: Allowance
  readonly #frameRate: Allowance
  readonly #bytes = new TokenBuckets(MAX_RATED_PEERS)
  readonly #frames = new TokenBuckets(MAX_RATED_PEERS)
  readonly #dropped = new TokenBuckets(MAX_RATED_PEERS)

  constructor(rate: Rate) {
    this.#byteRate = allowing(rate.bytesPerSecond)
    this.#frameRate = allowing(rate.framesPerSecond)
  }

  /** @param nowMs - monotonic. @returns E_BFT_RATE for what is to be dropped, E_BFT_FLOOD where that is abuse */
  spend(peer: string, bytes: number, nowMs: number): Verdict {
    if (this.#bytes.left(peer, this.#byteRate, nowMs) >= bytes && this.#frames.take(peer, this.#frameRate, nowMs)) {
      this.charge(peer, bytes, nowMs)
      return ACCEPT
    }
    const cost = Math.max(bytes / this.#byteRate.ratePerSecond, 1 / this.#frameRate.ratePerSecond) * 1000
    if (this.#dropped.take(peer, DROPPED, nowMs, cost)) return ignore('E_BFT_RATE')
    this.#dropped.forget(peer)
    return reject('E_BFT_FLOOD')
  }

  /** Charges a peer for work whose cost was not known in advance. Its next request has to wait for that cost. */
  charge(peer: string, bytes: number, nowMs: number): void {
    this.#bytes.charge(peer, this.#byteRate, nowMs, bytes)
  }
}
