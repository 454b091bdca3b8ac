/**
 * A vector is stored in five bits for each dimension: a scale as a float, then all signs, then all magnitudes in four bits.
 * A search scans only the signs, and reads the magnitudes of its best candidates. A scale of zero marks a missing vector.
 */

const SCALE_BYTES = 4
/** The levels lie closer together near zero, because some models have a few very large dimensions. */
const LEVELS = Float32Array.from({ length: 16 }, (_, code) => ((code + 0.5) / 16) ** 2)

/** The sum of eight dimensions of a unit vector is less than 3, so with this factor it fits into 16 bits. */
const SUM_SCALE = 10_000

/** Each group of eight dimensions takes five bytes. */
const groupsOf = (dimensions: number): number => Math.ceil(dimensions / 8)
const lengthOf = (vector: Float32Array): number => Math.sqrt(vector.reduce((sum, value) => sum + value * value, 0))

export function pack(vector: Float32Array): Buffer {
  const groups = groupsOf(vector.length)
  const packed = Buffer.alloc(SCALE_BYTES + 5 * groups)
  const largest = vector.reduce((most, value) => Math.max(most, Math.abs(value)), 0) || 1
  let squares = 0
  for (let i = 0; i < vector.length; i++) {
    const code = Math.min(15, Math.floor(16 * Math.sqrt(Math.abs(vector[i]!) / largest))) || 0
    if (vector[i]! < 0) packed[SCALE_BYTES + (i >> 3)]! |= 1 << (i & 7)
    packed[SCALE_BYTES + groups + (i >> 1)]! |= code << (4 * (i & 1))
    squares += LEVELS[code]! ** 2
  }
  packed.writeFloatLE(1 / Math.sqrt(squares))
  return packed
}

export const hasVector = (vectors: Uint8Array, at: number): boolean => (vectors[at + SCALE_BYTES - 1] ?? 0) !== 0

/** The vector of a query, prepared for comparison with packed vectors. */
export class Probe {
  /** The size of a packed vector with as many dimensions. */
  readonly stride: number
  readonly #unit: Float32Array
  readonly #groups: number
  /** For each group, the sum of its dimensions under each of the 256 choices of signs. Zeros fill the last four groups. */
  readonly #sums: Int16Array

  constructor(vector: Float32Array) {
    const length = lengthOf(vector) || 1
    this.#unit = vector.map((value) => value / length)
    this.#groups = groupsOf(vector.length)
    this.stride = SCALE_BYTES + 5 * this.#groups
    this.#sums = new Int16Array(1024 * Math.ceil(this.#groups / 4))
    for (let i = 0; i < vector.length; i++) {
      const value = Math.round(SUM_SCALE * this.#unit[i]!)
      for (let signs = 0; signs < 256; signs++)
        this.#sums[256 * (i >> 3) + signs]! += (signs >> (i & 7)) & 1 ? -value : value
    }
  }

  /** Fills `into` with a cheap value for each of the packed vectors, which rises with its cosine. */
  estimate(vectors: Uint8Array, into: Int32Array): void {
    const view = new DataView(vectors.buffer, vectors.byteOffset, vectors.length)
    const sums = this.#sums
    const { stride } = this
    const end = 256 * this.#groups
    for (let slot = 0, at = SCALE_BYTES; at < vectors.length; slot++, at += stride) {
      let sum = 0
      for (let table = 0, from = at; table < end; table += 1024, from += 4) {
        const signs = view.getInt32(from, true)
        const low = sums[table | (signs & 255)]! + sums[table | 256 | ((signs >> 8) & 255)]!
        const high = sums[table | 512 | ((signs >> 16) & 255)]! + sums[table | 768 | (signs >>> 24)]!
        sum = (sum + low + high) | 0
      }
      into[slot] = sum
    }
  }

  cosine(vectors: Buffer, at: number): number {
    const unit = this.#unit
    const signs = at + SCALE_BYTES
    const magnitudes = signs + this.#groups
    let sum = 0
    for (let i = 0; i < unit.length; i++) {
      const level = LEVELS[(vectors[magnitudes + (i >> 1)]! >> (4 * (i & 1))) & 15]!
      sum += unit[i]! * level * (1 - 2 * ((vectors[signs + (i >> 3)]! >> (i & 7)) & 1))
    }
    return sum * vectors.readFloatLE(at)
  }
}
