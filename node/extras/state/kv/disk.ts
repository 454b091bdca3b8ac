import { resolve } from 'node:path'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { directorySize } from '../../../base/storage/directory-size.ts'
import { DiskRoom, roomFor, spaceAt } from '../../../base/storage/disk-room.ts'
import { FREE_DISK } from './errors.ts'
import type { Disk, LocalStore } from './local-store.ts'
import type { Defragmented } from './types.ts'

/** A put is written to the log, to the state and to its spare copy. */
const COPIES = 3
/** A defragmentation rewrites the remaining keys, so it begins by itself only when the store has shrunk by this much. */
const SHRUNK = { bytes: 8_388_608, share: 1 / 3 }
const PEAK_KEY = 'peak-bytes'

/** Keeps the keys from filling the disk of a full node, and returns the room of deleted keys to it. */
export class KeyDisk implements Disk {
  readonly #node: NodeContext
  readonly #store: LocalStore
  readonly #directory: string
  readonly #room: DiskRoom
  readonly #turns = new Semaphore(1)
  /** The largest size of the keys and their history since the last defragmentation. */
  #peakBytes = 0
  #savedPeakBytes = 0
  #lastBytes = 0
  /** The room that the last put needed, if that put was refused. */
  #refusedBytes = 0

  constructor(node: NodeContext, store: LocalStore) {
    const path = resolve(node.paths.data, '../cell')
    this.#node = node
    this.#store = store
    this.#directory = path
    this.#room = new DiskRoom({ path, writer: 'keys', hint: FREE_DISK, look: () => spaceAt(path) })
  }

  async start(): Promise<void> {
    const saved = await this.#node.store('kv').get(PEAK_KEY)
    // An earlier release recorded no peak, and may have left deleted keys on the disk.
    if (saved !== undefined) this.#peakBytes = this.#savedPeakBytes = Number(Buffer.from(saved).toString())
    else if (this.#store.view.meta.compacted > 0) this.#peakBytes = (await directorySize(this.#directory)) / COPIES
  }

  get isFull(): boolean {
    return roomFor('keys', this.#directory) < this.#refusedBytes
  }

  write<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    this.#refusedBytes = COPIES * bytes
    return this.#room.write(COPIES * bytes, () => {
      this.#refusedBytes = 0
      return write()
    })
  }

  noteSize(): void {
    this.#peakBytes = Math.max(this.#peakBytes, this.#bytes)
  }

  /** Call this every few seconds. */
  async maintain(signal: AbortSignal): Promise<void> {
    if (this.#peakBytes - this.#savedPeakBytes >= SHRUNK.bytes) await this.#savePeak()
    if (this.#store.needsSweep) return
    if (this.#node.cellState!.isLeader) await this.#purge(signal)
    const isShrinking = this.#lastBytes - this.#bytes >= SHRUNK.bytes
    this.#lastBytes = this.#bytes
    const freed = this.#peakBytes - this.#bytes
    if (isShrinking || freed < SHRUNK.bytes || this.#turns.waiting > 0) return
    if (freed >= SHRUNK.share * this.#peakBytes || this.isFull) await this.#turns.run(() => this.#rewrite())
  }

  /** Without a quorum this still frees what the cell has already discarded. */
  defragment(signal: AbortSignal): Promise<Defragmented> {
    if (this.#turns.waiting > 0)
      throw new CodedError('E_CELL_BUSY', 'this node is already defragmenting', { hint: 'try again in a moment' })
    return this.#turns.run(async () => {
      const cell = this.#node.cellState!
      const bytesBefore = await directorySize(this.#directory)
      // A follower may not have applied the caller's compaction yet.
      if (cell.leadership.leader !== 0) await cell.read()
      const obstacle = await this.#purge(signal)
      await this.#rewrite()
      if (obstacle === undefined) return { bytesBefore, bytes: await directorySize(this.#directory) }
      const message = `some deleted values still take room: ${messageOf(obstacle)}`
      throw new CodedError(obstacle.code, message, { hint: obstacle.hint, cause: obstacle })
    })
  }

  get #bytes(): number {
    const { bytes, eventBytes } = this.#store.view.meta
    return bytes + eventBytes
  }

  /** @returns the reason why the cell cannot discard everything now */
  async #purge(signal: AbortSignal): Promise<CodedError | undefined> {
    try {
      await this.#store.purge(signal)
      return undefined
    } catch (error) {
      if (codeOf(error) === 'E_NO_QUORUM') return error as CodedError
      throw error
    }
  }

  async #rewrite(): Promise<void> {
    const bytes = this.#bytes
    await this.#node.cell!.defragment()
    this.#peakBytes = Math.max(bytes, this.#bytes)
    await this.#savePeak()
  }

  async #savePeak(): Promise<void> {
    this.#savedPeakBytes = this.#peakBytes
    await this.#node.store('kv').put(PEAK_KEY, Buffer.from(String(this.#peakBytes)))
  }
}
