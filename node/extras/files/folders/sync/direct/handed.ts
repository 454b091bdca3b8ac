import { randomBytes } from 'node:crypto'
import type { Commit, Cursor, Revision } from './schemas.ts'

/** The most paths that have a revision. As many again may have only commits. */
export const MAX_HANDED = 10_000

/** What the index keeps about a path that was handed over or taken. */
export interface Handed {
  /** What this disk holds. It ends when a version has it, or when the merge with a version replaces it. */
  revision?: Revision | undefined
  /** The sum of the counters of a version that had the base at this path. */
  sequence?: number | undefined
  /** The revision that is about to be written to the disk. */
  taking?: Revision | undefined
  /** The revision that is about to be committed. */
  sent?: Revision | undefined
  /** The hash of uncommitted content that a later revision has replaced, so that the trash may let it expire. */
  superseded?: string | undefined
  /** When the device first reached its home cell with this revision. */
  returnedMs?: number | undefined
  commits: readonly Commit[]
}

export const NOT_HANDED: Handed = { commits: [] }
const OFFERED = ['revision', 'sent', 'commits'] as const

export type HandedUpdates = Array<[path: string, handed: Handed | null]>

/** Holds the handed paths, and numbers their changes, so that another device can ask for what is new. */
export class HandedPaths extends Map<string, Handed> {
  /** The serial of each path's last change, the oldest first. */
  readonly #serials = new Map<string, number>()
  #log = ''
  #serial = 0

  get cursor(): Cursor {
    return { log: (this.#log ||= randomBytes(8).toString('hex')), serial: this.#serial }
  }

  apply(updates: HandedUpdates): void {
    for (const [path, handed] of updates) {
      const old = this.get(path) ?? NOT_HANDED
      if (handed === null) this.delete(path)
      else this.set(path, handed)
      if (OFFERED.some((field) => old[field] !== (handed ?? NOT_HANDED)[field])) this.touch(path)
    }
    if (this.#serials.size <= this.size + MAX_HANDED) return
    for (const path of this.#serials.keys()) if (!this.has(path)) this.#serials.delete(path)
    this.#log = ''
  }

  touch(path: string): void {
    this.#serials.delete(path)
    this.#serials.set(path, ++this.#serial)
  }

  /** Also yields the paths that have ended. */
  changedAfter({ log, serial }: Cursor): IteratorObject<[path: string, serial: number]> {
    const from = log === this.cursor.log ? serial : 0
    return this.#serials.entries().filter(([, changed]) => changed > from)
  }

  *revisions(): Generator<[path: string, revision: Revision, handed: Handed]> {
    for (const [path, handed] of this) if (handed.revision !== undefined) yield [path, handed.revision, handed]
  }
}

/** Ends a path's revision. The record stays for as long as it has commits. */
export const withoutRevision = ({ commits, superseded }: Handed): Handed | null =>
  commits.length === 0 ? null : { commits, superseded }
