import { createCipheriv, type Cipheriv } from 'node:crypto'

const ZEROS = new Uint8Array(65_536)
const RANGE = 2 ** 48

/** The ChaCha20 key stream of a key that is used for nothing else. */
export const keyStream = (key: Uint8Array): Cipheriv => createCipheriv('chacha20', key, new Uint8Array(16))

/**
 * Draws from the discrete Gaussian by rejection from the discrete Laplace distribution (Canonne, Kamath and Steinke,
 * 2020). It uses only uniform integers, because the gaps between floating-point samples would reveal the input.
 */
export class Noise {
  readonly #stream: Cipheriv
  #bytes: Buffer = Buffer.alloc(0)
  #at = 0

  constructor(key: Uint8Array) {
    this.#stream = keyStream(key)
  }

  /** @param sigma - a whole number from 1 to 2⁴⁶ */
  gaussian(sigma: number): number {
    for (;;) {
      const value = this.#laplace(sigma)
      // The value is kept with probability exp(−d² / 2σ²). With d = qσ + r, that exponent is q²/2 + qr/σ + (r/σ)²/2.
      const distance = Math.abs(Math.abs(value) - sigma)
      const rest = distance % sigma
      const whole = (distance - rest) / sigma
      const half = (): boolean => this.#below(2) === 0
      const part = (): boolean => this.#below(sigma) < rest
      if (
        this.#decays(half, whole * whole) &&
        this.#decays(part, whole) &&
        this.#decays(() => half() && part() && part())
      )
        return value
    }
  }

  #laplace(scale: number): number {
    for (;;) {
      let size = this.#below(scale)
      if (!this.#decays(() => this.#below(scale) < size)) continue
      while (this.#decays(() => true)) size += scale
      if (this.#below(2) === 0) return size
      if (size > 0) return -size
    }
  }

  /** Returns true with probability exp(−p · times), where p is the probability that the coin returns true. */
  #decays(coin: () => boolean, times = 1): boolean {
    for (let done = 0; done < times; done++) {
      let count = 1
      while (coin() && (count === 1 || this.#below(count) === 0)) count++
      if (count % 2 === 0) return false
    }
    return true
  }

  #below(bound: number): number {
    for (;;) {
      if (this.#at + 6 > this.#bytes.length) [this.#bytes, this.#at] = [this.#stream.update(ZEROS), 0]
      const value = this.#bytes.readUIntLE(this.#at, 6)
      this.#at += 6
      const quotient = Math.floor(value / bound)
      // The last, incomplete run of `bound` values would favour small results.
      if ((quotient + 1) * bound <= RANGE) return value - quotient * bound
    }
  }
}
