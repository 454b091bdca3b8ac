/**
 * A vector is stored in five bits for each dimension: a scale as a float, then all signs, then all magnitudes in four bits.
 * A search scans only the signs, and reads the magnitudes of its best candidates. A scale of zero marks a missing vector.
 */

const SCALE_BYTES = 4
/** The levels lie closer together near zero, because some models have a few very large dimensions. */
const LEVELS = Float32Array.from({ length: 16 }, (_, code) => ((code + 0.5) / 16) ** 2)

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
  /** For each group, the sum of its dimensions under each of the 256 choices of signs. */
  readonly #sums: Float32Array

  constructor(vector: Float32Array) {
    const length = lengthOf(vector) || 1
    this.#unit = vector.map((value) => value / length)
    this.#groups = groupsOf(vector.length)
    this.stride = SCALE_BYTES + 5 * this.#groups
    this.#sums = new Float32Array(256 * this.#groups)
    for (const [i, value] of this.#unit.entries())
      for (let signs = 0; signs < 256; signs++)
        this.#sums[256 * (i >> 3) + signs]! += (signs >> (i & 7)) & 1 ? -value : value
  }

  /** A cheap value that rises with the cosine. */
  estimate(vectors: Uint8Array, at: number): number {
    const sums = this.#sums
    let sum = 0
    for (let table = 0, from = at + SCALE_BYTES; table < sums.length; table += 256)
      sum += sums[table + vectors[from++]!]!
    return sum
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
