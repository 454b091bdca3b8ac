import { statfsSync, statSync } from 'node:fs'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { diskUseOf } from '../system/disk-space.ts'

/** The free space is measured again after this time, because other programs use the disk too. */
const LOOK_AGAIN_MS = 1_000

export interface DiskSpace {
  readonly free: number
  readonly total: number
}

/** A disk that cannot be measured counts as empty, so that the write itself reports what is wrong. */
export function spaceAt(path: string): DiskSpace {
  try {
    const { free, total } = diskUseOf(statfsSync(path))
    if (total > 0) return { free, total }
  } catch {
    // Some file systems do not tell their size.
  }
  return { free: Infinity, total: Infinity }
}

/**
 * The space that each writer leaves free, in MiB. Content gives way first, so that it cannot stop the keys. What remains
 * lets the node's databases go on working.
 */
const MARGINS = { content: 64, keys: 56, databases: 48 }
/** On a smaller disk the margins shrink in proportion. */
const SMALL_DISK_MIB = 256
type Writer = keyof typeof MARGINS

export function marginOf(writer: Writer, { total }: DiskSpace): number {
  return MARGINS[writer] * Math.min(1_048_576, total / SMALL_DISK_MIB)
}

/** What the reserve of each disk lacks (reserve.ts). A device's number may be reused, so the key has its size too. */
const SET_ASIDE = new Map<string, number>()

/** Keeps content and keys from taking the room that a reserve has given up. */
export function setAside(device: number, { total }: DiskSpace, bytes: number): void {
  if (bytes > 0) SET_ASIDE.set(`${device}/${total}`, bytes)
  else SET_ASIDE.delete(`${device}/${total}`)
}

/** The bytes that a writer may still add. The number is negative if the disk is full for that writer. */
export function roomFor(writer: Writer, path: string, space = spaceAt(path)): number {
  const device = SET_ASIDE.size === 0 ? undefined : statSync(path, { throwIfNoEntry: false })?.dev
  return space.free - marginOf(writer, space) - (SET_ASIDE.get(`${device}/${space.total}`) ?? 0)
}

interface DiskRoomInit {
  path: string
  writer: Writer
  /** Tells the user how to make room. */
  hint: string
  look: () => DiskSpace | Promise<DiskSpace>
}

/** Refuses data before it is written when the disk is nearly full. */
export class DiskRoom {
  readonly #init: DiskRoomInit
  #left = 0
  /** Taken by writes that have not ended: the disk may not show them yet. */
  #underWay = 0
  #lookedAt = -Infinity
  #looking: Promise<void> | undefined

  constructor(init: DiskRoomInit) {
    this.#init = init
  }

  /** @throws {CodedError} E_DISK_FULL, without a call of `write` */
  async write<T>(bytes: number, write: () => Promise<T>): Promise<T> {
    if (this.#left < bytes || performance.now() - this.#lookedAt > LOOK_AGAIN_MS) await this.#lookAgain()
    if (this.#left < bytes) {
      const { path, hint } = this.#init
      throw new CodedError(
        'E_DISK_FULL',
        `the disk of ${path} is full; the remaining space is reserved for the node’s own records`,
        { hint },
      )
    }
    this.#left -= bytes
    this.#underWay += bytes
    try {
      return await write()
    } finally {
      this.#underWay -= bytes
    }
  }

  /** Whether a database that found no space can be opened again: for that it writes its log anew. */
  async isEnoughToReopen(): Promise<boolean> {
    const space = await this.#init.look()
    return space.free >= marginOf(this.#init.writer, space) / 4
  }

  /** All waiting callers share one measurement. */
  #lookAgain(): Promise<void> {
    this.#looking ??= this.#measure().finally(() => (this.#looking = undefined))
    return this.#looking
  }

  async #measure(): Promise<void> {
    const { writer, path, look } = this.#init
    this.#left = roomFor(writer, path, await look()) - this.#underWay
    this.#lookedAt = performance.now()
  }
}
