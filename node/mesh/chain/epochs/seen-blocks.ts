import { z } from 'zod'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'

/** Each round can bring another block, and the votes of the latest rounds matter. */
const MAX_BLOCKS = 16

type SeenBlock = [height: number, value: Uint8Array, time: number]

const bytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array)
const codec = defineCodec<SeenBlock[]>('seen blocks', 2048, z.array(z.tuple([z.int(), bytes, z.int()])).max(MAX_BLOCKS))

/** Remembers when a validator first had each valid block of the height that it is deciding. */
export class SeenBlocks {
  #seen: SeenBlock[]

  constructor(stored?: Uint8Array) {
    this.#seen = stored === undefined ? [] : codec.decode(stored)
  }

  /** @returns whether the block is new */
  add(height: number, value: Uint8Array, time: number): boolean {
    if (this.timeOf(value) !== undefined) return false
    const others = this.#seen.filter(([at]) => at === height).slice(1 - MAX_BLOCKS)
    this.#seen = [...others, [height, value, Math.floor(time)]]
    return true
  }

  /** @returns Unix milliseconds */
  timeOf(value: Uint8Array): number | undefined {
    return this.#seen.find(([, known]) => equalBytes(known, value))?.[2]
  }

  encode(): Uint8Array {
    return codec.encode(this.#seen)
  }
}
