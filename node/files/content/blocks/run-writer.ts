import type { CID } from 'multiformats/cid'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { DiskRoom } from '../../../base/storage/disk-room.ts'
import type { Change } from './block-index.ts'
import { isLarge } from './large-records.ts'
import type { Block } from './options.ts'
import type { Packs } from './packs.ts'
import { overQuota } from './refusals.ts'
import type { Row } from './row.ts'

export interface NewBlock extends Block {
  /** The row of a block that is damaged or missing. */
  known: Row | undefined
}

interface RunWriterInit {
  packs: () => Packs
  room: DiskRoom
  quotaBytes: number
  onCommitted: (cid: CID, row: Row, isDeferred: boolean) => void
  onFailed: () => void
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
      // The packs group the blocks by themselves.
      await this.#init.room.write(bytes, () => allEnded(writes.map((write) => this.#commit(write))))
    } finally {
      this.#release(writes)
    }
  }

  async #commit(write: Write): Promise<void> {
    const { cid, change, onStored } = write
    try {
      await this.#init.packs().commit([change], () => this.#release([write]))
    } catch (error) {
      this.#init.onFailed()
      throw error
    }
    this.#init.onCommitted(cid, change.row, change.isDeferred === true)
    onStored()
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
  const row = { bytes: bytes.length, packed: true, codecs: [cid.code] }
  const change = {
    key: cid.multihash.bytes,
    row,
    before: known,
    bytes,
    isDeferred: isDeferred && !isLarge(bytes.length),
  }
  return { cid, bytes, change, claimedBytes: Math.max(0, bytes.length - (known?.bytes ?? 0)) }
}

/** Throws a failure only when all tasks have ended, because they need the turns of their blocks until then. */
export async function allEnded<T>(tasks: readonly Promise<T>[]): Promise<T[]> {
  const ends = tasks.length > 1 ? await Promise.allSettled(tasks) : []
  // A failed sync must stop the store, so no other failure may hide it.
  for (const end of ends) if (end.status === 'rejected' && codeOf(end.reason) === 'E_STORAGE_SYNC') throw end.reason
  return Promise.all(tasks)
}
