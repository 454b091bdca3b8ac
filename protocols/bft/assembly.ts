import { concat } from 'uint8arrays/concat'
import { HEIGHTS_AHEAD } from '../shared/heights-ahead.ts'
import { ignore, reject, type Verdict } from '../shared/verdict.ts'
import { BoundedMap } from '../shared/bounded.ts'
import type { BftPart } from './codec.ts'
import { MAX_ASSEMBLIES, MAX_COMPLETED } from './constants.ts'
import { keyOf } from '../shared/key-of.ts'

interface UnderWay {
  readonly height: number
  readonly total: number
  readonly parts: (Uint8Array | undefined)[]
  missing: number
}

/** Assembles blocks from parts, separately for each peer, so that no peer can corrupt what another sends. */
export class Assembly {
  readonly #peers = new Map<string, Map<string, UnderWay>>()
  /** The height of each completed block, by its value. */
  readonly #completed = new BoundedMap<string, number>(MAX_COMPLETED)

  /**
   * @param height - the running height; parts of it and of the next few heights are accepted
   * @returns the block's bytes, not checked yet, with its last part; a verdict where a part is not taken
   */
  add(peer: string, part: BftPart, height: number): Uint8Array | Verdict | undefined {
    if (part.height < height || part.height > height + HEIGHTS_AHEAD) return ignore('E_BFT_FAR')
    const key = keyOf(part.value)
    if (this.#completed.has(key)) return ignore('E_BFT_DUPLICATE')
    const block = this.#blockOf(peer, key, part)
    if (block.total !== part.total || block.height !== part.height) return reject('E_BFT_PART')
    if (block.parts[part.index] !== undefined) return ignore('E_BFT_DUPLICATE')
    // Copy the bytes, because a view would keep the whole frame alive.
    block.parts[part.index] = part.bytes.slice()
    if (--block.missing > 0) return undefined
    this.#drop(peer, key)
    return concat(block.parts as Uint8Array[])
  }

  /** Notes that a block has arrived, so that its parts are not assembled again. */
  completed(height: number, value: Uint8Array): void {
    this.#completed.set(keyOf(value), height)
    for (const peer of this.#peers.keys()) this.#drop(peer, keyOf(value))
  }

  /** Notes that a block was requested. Any copy that arrived earlier is gone. */
  wanted(value: Uint8Array): void {
    this.#completed.delete(keyOf(value))
  }

  /** Drops the parts of the heights below this one. */
  reached(height: number): void {
    for (const [peer, blocks] of this.#peers)
      for (const [key, block] of blocks) if (block.height < height) this.#drop(peer, key)
    for (const [key, of] of this.#completed) if (of < height) this.#completed.delete(key)
  }

  /** Bytes of parts that wait for others. */
  get byteLength(): number {
    let bytes = 0
    for (const blocks of this.#peers.values())
      for (const { parts } of blocks.values()) for (const part of parts) bytes += part?.byteLength ?? 0
    return bytes
  }

  #blockOf(peer: string, key: string, { height, total }: BftPart): UnderWay {
    let blocks = this.#peers.get(peer)
    if (blocks === undefined) this.#peers.set(peer, (blocks = new BoundedMap(MAX_ASSEMBLIES)))
    let block = blocks.get(key)
    if (block === undefined) {
      block = { height, total, parts: Array.from({ length: total }, () => undefined), missing: total }
      blocks.set(key, block)
    }
    return block
  }

  #drop(peer: string, key: string): void {
    const blocks = this.#peers.get(peer)
    blocks?.delete(key)
    if (blocks?.size === 0) this.#peers.delete(peer)
  }
}
