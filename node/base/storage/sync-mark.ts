import { constants, open, type FileHandle } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { crc32 } from 'node:zlib'

/** LevelDB leaves a file of this name alone. */
export const MARK_FILE = 'SYNCED'
const MARK_BYTES = 21
/** A busy database notes its progress this often. */
const PACE_MS = 20
const FLUSH_PACE_MS = 1000

/** `suspect`: a read has found damage, so the next start checks every table. */
const STATES = ['open', 'closed', 'suspect'] as const
type State = (typeof STATES)[number]

export interface Marked {
  /** LevelDB's number of the last write that is known to have been synced. */
  sequence: number
  /** The directory was copied while the database was open, so the mark may be newer than the other files. */
  isLiveCopy: boolean
  isSuspect: boolean
}

/** @returns undefined when the mark is missing or damaged; it then proves nothing */
export async function readMark(directory: string, name = MARK_FILE): Promise<Marked | undefined> {
  const file = await open(join(directory, name)).catch(() => undefined)
  try {
    const bytes = await file?.readFile()
    if (bytes?.length !== MARK_BYTES || bytes.readUInt32BE(17) !== crc32(bytes.subarray(0, 17))) return undefined
    const state = STATES[bytes[16]!]
    const isLiveCopy = state === 'open' && bytes.readBigUInt64BE(8) !== (await inodeOf(file!))
    return { sequence: Number(bytes.readBigUInt64BE(0)), isLiveCopy, isSuspect: state === 'suspect' }
  } finally {
    await file?.close()
  }
}

/**
 * Notes how far a database has been synced. A write-ahead log that was cut short looks like one that a power cut tore,
 * and only this mark tells them apart.
 *
 * The mark is written after the sync that it reports. Whichever version of it survives a power cut is therefore true,
 * so no write waits for it, and a failure to write or flush it is ignored.
 */
export class SyncMark {
  readonly #file: FileHandle | undefined
  readonly #inode: bigint
  readonly #isFlushed: boolean
  #written: number
  #synced: number
  #state: State = 'open'
  #isDue = false
  #isSaving = false
  #isFlushing = false
  #saved: Promise<unknown> = Promise.resolve()
  #isClosed = false

  private constructor(file: FileHandle | undefined, inode: bigint, sequence: number, isFlushed: boolean) {
    this.#isFlushed = isFlushed
    this.#file = file
    this.#inode = inode
    this.#written = this.#synced = sequence
  }

  /**
   * @param sequence - the number of the last write in the database, which LevelDB has just opened and thereby synced
   */
  static async open(directory: string, sequence: number, isFlushed = false, name = MARK_FILE): Promise<SyncMark> {
    const flags = constants.O_WRONLY | constants.O_CREAT
    const file = await open(join(directory, name), flags, 0o600).catch(() => undefined)
    const mark = new SyncMark(file, file === undefined ? 0n : await inodeOf(file), sequence, isFlushed)
    await mark.#save()
    return mark
  }

  /** LevelDB's number of the last write, synced or not. */
  get written(): number {
    return this.#written
  }

  /** Records that a batch with this many puts and deletes was written. */
  wrote(operations: number, isSynced: boolean): void {
    this.#written += operations
    if (!isSynced) return
    this.#synced = this.#written
    this.#isDue = true
    if (!this.#isSaving) void this.#saveWhileDue()
    if (this.#isFlushed && !this.#isFlushing) void this.#flushWhileDue()
  }

  /** Flushes the mark at most once a second until it is current. The system alone may take half a minute for that. */
  async #flushWhileDue(): Promise<void> {
    this.#isFlushing = true
    for (let flushed = -1; flushed < this.#synced && !this.#isClosed;) {
      flushed = this.#synced
      await this.#save()
      await this.#file?.datasync().catch(() => undefined)
      await delay(FLUSH_PACE_MS, undefined, { ref: false })
    }
    this.#isFlushing = false
  }

  suspect(): void {
    this.#state = 'suspect'
    void this.#save()
  }

  /** Idempotent. */
  async close(): Promise<void> {
    if (this.#state === 'open') this.#state = 'closed'
    const saved = this.#save()
    this.#isClosed = true
    await saved
    if (this.#isFlushing) await this.#file?.datasync().catch(() => undefined)
    await this.#file?.close()
  }

  async #saveWhileDue(): Promise<void> {
    this.#isSaving = true
    while (this.#isDue) {
      this.#isDue = false
      await this.#save()
      await delay(PACE_MS, undefined, { ref: false })
    }
    this.#isSaving = false
  }

  #save(): Promise<unknown> {
    if (this.#isClosed) return this.#saved
    const bytes = Buffer.alloc(MARK_BYTES)
    bytes.writeBigUInt64BE(BigInt(this.#synced), 0)
    bytes.writeBigUInt64BE(this.#inode, 8)
    bytes[16] = STATES.indexOf(this.#state)
    bytes.writeUInt32BE(crc32(bytes.subarray(0, 17)), 17)
    this.#saved = this.#saved.then(() => this.#file?.write(bytes, 0, MARK_BYTES, 0)).catch(() => undefined)
    return this.#saved
  }
}

async function inodeOf(file: FileHandle): Promise<bigint> {
  return BigInt.asUintN(64, (await file.stat({ bigint: true })).ino)
}
