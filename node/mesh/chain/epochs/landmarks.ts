import { partsCodec } from '../../../../consensus/chain/block-codec.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { readHeader } from '../../../../consensus/light/wire.ts'
import type { Batches } from '../../../base/storage/deferred.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { heightKey, heightOfKey } from './store-head.ts'

/** The limit on landmarks of each kind. At one epoch a second, the regular ones reach back 24 days. */
const MAX_LANDMARKS = 8192
const LONGEST_INTERVAL = 256
const LENGTH_BYTES = 4

/** The encoded header and certificate of an epoch. They suffice for a step on a path of trust. */
export interface Landmark {
  readonly header: Uint8Array
  readonly certificate: Uint8Array
}

interface Shelf {
  readonly sublevel: Sublevel
  /** In ascending order. */
  readonly heights: number[]
}

/**
 * Keeps what is left of pruned epochs. Those that change the validators lead from an old validator set to the present
 * one, and those at regular heights serve as checkpoints.
 */
export class Landmarks {
  /** The distance between regular landmarks. It divides 256, and the kept epochs always include one such height. */
  readonly interval: number
  readonly #changes: Shelf
  readonly #regular: Shelf
  readonly #most: number

  constructor(database: Batches, keep: number, most = MAX_LANDMARKS) {
    this.interval = Math.min(LONGEST_INTERVAL, 2 ** Math.floor(Math.log2(keep || Infinity)))
    this.#changes = { sublevel: database.sublevel('mesh-changes'), heights: [] }
    this.#regular = { sublevel: database.sublevel('mesh-landmarks'), heights: [] }
    this.#most = most
  }

  async open(): Promise<void> {
    for (const { sublevel, heights } of [this.#changes, this.#regular])
      for await (const key of sublevel.keys()) heights.push(heightOfKey(key))
  }

  /** The heights of the pruned epochs that change the validators, in ascending order. */
  get changes(): readonly number[] {
    return this.#changes.heights
  }

  /** @returns the height of the last landmark up to this height, or 0 */
  atOrBefore(height: number): number {
    return Math.max(...[this.#changes, this.#regular].map(({ heights }) => heights.findLast((at) => at <= height) ?? 0))
  }

  async get(height: number): Promise<Landmark | undefined> {
    const key = heightKey(height)
    const row = (await this.#changes.sublevel.get(key)) ?? (await this.#regular.sublevel.get(key))
    if (row === undefined) return undefined
    const end = LENGTH_BYTES + new DataView(row.buffer, row.byteOffset).getUint32(0)
    return { header: row.subarray(LENGTH_BYTES, end), certificate: row.subarray(end) }
  }

  /**
   * Returns the writes that keep an epoch's landmark, if it needs one. They belong in the batch that prunes the epoch.
   *
   * @param certificateOf - reads the epoch's certificate
   */
  async keep(
    height: number,
    block: Uint8Array,
    certificateOf: () => Promise<Uint8Array | undefined>,
  ): Promise<{ sublevel: Sublevel; writes: Write[] }[]> {
    const read = headerIn(block)
    if (read === undefined || !(read.isChange || height % this.interval === 0)) return []
    const certificate = await certificateOf()
    if (certificate === undefined) return []
    const { sublevel, heights } = read.isChange ? this.#changes : this.#regular
    const value = Buffer.concat([Buffer.alloc(LENGTH_BYTES), read.header, certificate])
    value.writeUInt32BE(read.header.length)
    heights.splice(heights.findLastIndex((at) => at < height) + 1, 0, height)
    const dropped = heights.splice(0, heights.length - this.#most)
    const removals = dropped.map((at): Write => ({ type: 'del', key: heightKey(at) }))
    return [{ sublevel, writes: [{ type: 'put', key: heightKey(height), value }, ...removals] }]
  }
}

/** A damaged block leaves no landmark. It must not stop the node at the moment when it is deleted. */
function headerIn(block: Uint8Array): { header: Uint8Array; isChange: boolean } | undefined {
  try {
    const { header } = partsCodec.decode(block)
    const { validators, nextValidators } = readHeader(header)
    return { header, isChange: !equalBytes(validators, nextValidators) }
  } catch {
    return undefined
  }
}
