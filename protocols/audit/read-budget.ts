import { TokenBuckets, type Allowance } from '../shared/token-bucket.ts'
import { MIN_COST_BYTES, READ_BYTES_PER_MINUTE, READ_BYTES_PER_MINUTE_PER_PEER } from './constants.ts'

const perMinute = (burst: number): Allowance => ({ burst, ratePerSecond: burst / 60 })
const [ALL, EACH] = [perMinute(READ_BYTES_PER_MINUTE), perMinute(READ_BYTES_PER_MINUTE_PER_PEER)]

/** Limits the bytes read for each peer and for all peers. A minute's allowance may be used at once, and it refills. */
export class ReadBudget {
  readonly #buckets = new TokenBuckets(1024)
  readonly #now: () => number

  /** @param now - milliseconds */
  constructor(now: () => number) {
    this.#now = now
  }

  has(peer: string): boolean {
    return this.#buckets.left(peer, EACH, this.#now()) > 0 && this.#buckets.left('', ALL, this.#now()) > 0
  }

  /** A block's size is known only after it is read, so one block may exceed the budget. */
  spend(peer: string, bytes: number): void {
    const cost = Math.max(bytes, MIN_COST_BYTES)
    this.#buckets.charge(peer, EACH, this.#now(), cost)
    this.#buckets.charge('', ALL, this.#now(), cost)
  }
}
