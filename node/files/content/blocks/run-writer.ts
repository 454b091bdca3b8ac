import type { CID } from 'multiformats/cid'
import type { MultihashDigest } from 'multiformats/hashes/interface'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { DiskRoom } from '../../../base/storage/disk-room.ts'
import type { BlockFiles } from './block-files.ts'
import type { Change } from './block-index.ts'
import { checksumOf } from './checksum.ts'
import type { Block } from './options.ts'
import type { Packs } from './packs.ts'
import { overQuota } from './refusals.ts'
import type { Row } from './row.ts'

/** Smaller blocks lie together in packs or in the index, where one sync serves many. */
export const PACKED_BELOW_BYTES = 128 * 1024

export interface NewBlock extends Block {
  /** The row of a block that is damaged, or whose file is gone. */
  known: Row | undefined
}

interface RunWriterInit {
  files: BlockFiles
  packs: () => Packs
  room: DiskRoom
  quotaBytes: number
  onCommitted: (cid: CID, row: Row, isDeferred: boolean) => void
  /** A write has failed, so a file may lack its row. */
  onFailed: (multihash: MultihashDigest) => void
}

interface Write extends Block {
  change: Change & { row: Row }
  /** The bytes of the quota that are claimed for the block until the index counts it. */
  claimedBytes: number
  onStored(): void
}

/** Writes a run of blocks within the quota. The caller must hold the turn of each block. */
export class RunWriter {
  readonly #init: RunWriterInit
  #claimedBytes = 0

  constructor(init: RunWriterInit) {
    this.#init = init
  }

  /** @param stored - gets each block that was stored, also if others fail */
  async write(blocks: readonly NewBlock[], isDeferred: boolean, stored: NewBlock[]): Promise<void> {
    const writes = blocks.map((block) => ({ ...toWrite(block, isDeferred), onStored: () => stored.push(block) }))
    this.#claim(writes)
    try {
      const bytes = blocks.reduce((sum, block) => sum + block.bytes.length, 0)
      const files = writes.filter(({ change }) => !change.row.packed)
      const small = writes.filter(({ change }) => change.row.packed)
      // The packs group the small blocks by themselves.
      await this.#init.room.write(bytes, () =>
        allEnded([this.#writeFiles(files, isDeferred), ...small.map((one) => this.#commit([one], isDeferred))]),
      )
    } finally {
      this.#release(writes)
    }
  }

  /** The rows of all files share one commit, which follows the syncs of the files. */
  async #writeFiles(writes: readonly Write[], isDeferred: boolean): Promise<void> {
    if (writes.length === 0) return
    await allEnded(writes.map(({ cid, bytes }) => this.#noting(cid, this.#init.files.write(cid.multihash, bytes))))
    await this.#commit(writes, isDeferred)
  }

  async #commit(writes: readonly Write[], isDeferred: boolean): Promise<void> {
    const changes = writes.map(({ change }) => change)
    const committing = this.#init.packs().commit(changes, () => this.#release(writes))
    await this.#noting(writes[0]!.cid, committing)
    for (const { cid, change, onStored } of writes) {
      this.#init.onCommitted(cid, change.row, isDeferred)
      onStored()
    }
  }

  #noting({ multihash }: CID, storing: Promise<void>): Promise<void> {
    return storing.catch((error: unknown) => {
      this.#init.onFailed(multihash)
      throw error
    })
  }

  /** Checks and counts in one step before the write, so that many runs at once cannot pass the quota together. */
  #claim(writes: readonly Write[]): void {
    const { packs, quotaBytes } = this.#init
    const used = packs().totals.bytes + this.#claimedBytes
    const growth = writes.reduce((sum, { claimedBytes }) => sum + claimedBytes, 0)
    if (growth > 0 && used + growth > quotaBytes) throw overQuota(used, quotaBytes)
    this.#claimedBytes += growth
  }

  #release(writes: readonly Write[]): void {
    for (const write of writes) {
      this.#claimedBytes -= write.claimedBytes
      write.claimedBytes = 0
    }
  }
}

function toWrite({ cid, bytes, known }: NewBlock, isDeferred: boolean): Omit<Write, 'onStored'> {
  const row = { bytes: bytes.length, packed: bytes.length < PACKED_BELOW_BYTES, codecs: [cid.code] }
  const content = row.packed ? { bytes, isDeferred } : { checksum: checksumOf(bytes) }
  const change = { key: cid.multihash.bytes, row, before: known, ...content }
  return { cid, bytes, change, claimedBytes: Math.max(0, bytes.length - (known?.bytes ?? 0)) }
}

/** Throws a failure only when all tasks have ended, because they need the turns of their blocks until then. */
export async function allEnded<T>(tasks: readonly Promise<T>[]): Promise<T[]> {
  const ends = tasks.length > 1 ? await Promise.allSettled(tasks) : []
  // A failed sync must stop the store, so no other failure may hide it.
  for (const end of ends) if (end.status === 'rejected' && codeOf(end.reason) === 'E_STORAGE_SYNC') throw end.reason
  return Promise.all(tasks)
}
