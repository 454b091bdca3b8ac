/** One key's allowance: `ratePerSecond` on average, `burst` at once. Time is an input, in milliseconds. */
export interface Allowance {
  ratePerSecond: number
  burst: number
}

interface Bucket {
  tokens: number
  atMs: number
}

/** Token buckets by key, bounded: the key unused for longest is forgotten first. */
export class TokenBuckets {
  readonly #buckets = new Map<string, Bucket>()
  readonly #maxKeys: number

  constructor(maxKeys: number) {
    this.#maxKeys = maxKeys
  }

  get size(): number {
    return this.#buckets.size
  }

  /** Takes one token, or `count` of them. @returns false when there are fewer */
  take(key: string, allowance: Allowance, nowMs: number, count = 1): boolean {
    const bucket = this.#refilled(key, allowance, nowMs)
    if (bucket.tokens < count) return false
    bucket.tokens -= count
    return true
  }

  /** Returns the tokens that are left, which are negative after an overdraft. */
  left(key: string, allowance: Allowance, nowMs: number): number {
    return this.#refilled(key, allowance, nowMs).tokens
  }

  /** Takes tokens even if that overdraws the bucket. @returns the ms until an earlier overdraft is paid off */
  charge(key: string, allowance: Allowance, nowMs: number, count: number): number {
    if (allowance.ratePerSecond === Infinity) return 0
    const bucket = this.#refilled(key, allowance, nowMs)
    const owed = Math.max(0, -bucket.tokens)
    bucket.tokens -= count
    return (owed * 1000) / allowance.ratePerSecond
  }

  forget(key: string): void {
    this.#buckets.delete(key)
  }

  #refilled(key: string, allowance: Allowance, nowMs: number): Bucket {
    const bucket = this.#buckets.get(key) ?? { tokens: allowance.burst, atMs: nowMs }
    const elapsedMs = Math.max(0, nowMs - bucket.atMs)
    bucket.tokens = Math.min(allowance.burst, bucket.tokens + (elapsedMs * allowance.ratePerSecond) / 1000)
    bucket.atMs = nowMs
    this.#buckets.delete(key)
    this.#buckets.set(key, bucket)
    if (this.#buckets.size > this.#maxKeys) this.forget(this.#buckets.keys().next().value!)
    return bucket
  }
}

/** Returns how many ms to wait before these bytes are sent to a peer. They count from now on. */
export type Pace = (peer: string, bytes: number, nowMs: number) => number

/** Lets one second's worth of bytes go to each peer at once, and makes the rest wait. Infinity means no limit. */
export function createPace(bytesPerSecond: number): Pace {
  const [buckets, allowance] = [new TokenBuckets(1024), { ratePerSecond: bytesPerSecond, burst: bytesPerSecond }]
  return (peer, bytes, nowMs) => buckets.charge(peer, allowance, nowMs, bytes)
}
