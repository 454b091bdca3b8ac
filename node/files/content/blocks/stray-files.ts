import type { CID } from 'multiformats/cid'
import type { MultihashDigest } from 'multiformats/hashes/interface'
import type { OldFiles } from './old-files.ts'
import type { Packs } from './packs.ts'
import { pipelined } from './pipelined.ts'
import { ignoreDiskError } from './refusals.ts'
import { cidOf, type Row } from './row.ts'

const ADOPTED_AT_ONCE = 64

export interface StrayFilesInit {
  files: OldFiles
  packs: () => Packs
  inTurn: <T>(multihash: MultihashDigest, task: () => Promise<T>) => Promise<T>
  pinnedBytes: (cid: CID) => Promise<number | undefined>
  isSound: (cid: CID) => Promise<boolean>
  onReturned: (cid: CID) => void
}

/** Gives rows to the old files that have none: after a crash, beside a new or older index, or when somebody puts one back. */
export class StrayFiles {
  isScanned = false
  /** A file may have been left without a row since the start, where the scan has passed already. */
  mayAppear = false
  readonly #init: StrayFilesInit

  constructor(init: StrayFilesInit) {
    this.#init = init
  }

  get areNone(): boolean {
    return this.isScanned && !this.mayAppear
  }

  /** A file that has another size than its pin has counted was cut, or is still being copied. */
  async sizeOf(cid: CID): Promise<number | undefined> {
    const bytes = await this.#init.files.sizeOf(cid.multihash)
    return bytes !== undefined && bytes === ((await this.#init.pinnedBytes(cid)) ?? bytes) ? bytes : undefined
  }

  /** Returns the row of a block, after giving one to its file. It must be called only during the block's turn. */
  async adopt(multihash: MultihashDigest): Promise<Row | undefined> {
    const [{ files, isSound, onReturned }, packs, key] = [this.#init, this.#init.packs(), multihash.bytes]
    const before = await packs.row(key)
    if (before?.packed === false) return before
    const cid = cidOf(key, before)
    const bytes = await (before ? this.sizeOf(cid).catch(ignoreDiskError) : this.sizeOf(cid))
    if (bytes === undefined) return before
    // The block has moved into a pack, and a crash has left its file.
    if (before !== undefined && (await isSound(cid)))
      return files.remove(multihash).then(
        () => before,
        () => before,
      )
    await files.settle(multihash)
    const row = { bytes, packed: false, codecs: before?.codecs ?? [] }
    await packs.commit([{ key, row, before }])
    if ((await this.#init.pinnedBytes(cid)) !== undefined) onReturned(cid)
    return row
  }

  async scan(signal: AbortSignal): Promise<void> {
    const limits = { tasks: ADOPTED_AT_ONCE, weight: ADOPTED_AT_ONCE, weightOf: () => 1 }
    const adopt = (multihash: MultihashDigest) => this.#init.inTurn(multihash, () => this.adopt(multihash))
    for await (const _ of pipelined(this.#init.files.list(), limits, adopt)) if (signal.aborted) return
    this.isScanned = true
  }
}
