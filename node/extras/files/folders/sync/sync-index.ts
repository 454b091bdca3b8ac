import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { HandedPaths, type HandedUpdates } from './direct/handed.ts'
import { readText, type Disk } from './disk.ts'
import { Tree, type BaseEntry, type LocalFile } from './tree.ts'

export type Entries = Array<[path: string, entry: BaseEntry | null]>

export type Ancestors = Array<[path: string, file: LocalFile | null]>

/** A commit that was sent. Release 1d45bbe did not note its id. */
export interface Offer {
  id?: string
  parent: string
  entries: Entries
}

interface Notes {
  /** The highest counters that the base has seen. */
  counters: Record<string, number>
  /** The version that has these counters. */
  version: string | null
  /** That version's time. Releases before 0.6.0 do not note it. */
  at?: number | undefined
  /** When this device last noticed that the home cell had gone back. */
  rewoundMs?: number
  /** Whether it still had the directory then that it had synced before, and no copy of it. */
  keptDirectory?: boolean
  paused: 'by hand' | 'mass change' | null
  /** What is about to be written to the disk. */
  incoming: Entries
  /** The commits whose outcome is not known yet. They have the same parent, so at most one of them lands. */
  offers: Offer[]
  /** The paths that could not be sent before, directories with their time. A mere likeness to them holds up no deletion. */
  unsent: string[]
  /** The deletions that wait, each with the unsent path to which its file may have moved. */
  halfMoves: Array<[deleted: string, unsent: string]>
  /** Whether the last head had the sync of symbolic links turned on. */
  syncsLinks: boolean
  /** The marker's file. A copy of the folder has the same marker in another file. */
  markerFile: { ino: number; ctimeMs: number } | null
  /** How far the slow rereading of all files has come, from 0 to 1. */
  swept: number
  /** What the home cell last said about who writes, and when. It is null for a folder that has only had one writer. */
  sharing: { list: string; writers: string[]; isDirect: boolean; heardMs: number } | null
  /** The devices that may have revisions of the handed paths. */
  partners: string[]
}

type Update = Partial<Notes> & {
  entries?: Entries
  ancestors?: Ancestors
  handed?: HandedUpdates
  newPartners?: string[]
  reset?: true
}

const FORMAT = 1
const LINE_ENTRIES = 2000

const checksum = (json: string): string => crc32(json).toString(16).padStart(8, '0')

function lineOf(value: object): string {
  const json = JSON.stringify(value)
  return `${checksum(json)} ${json}\n`
}

/**
 * Keeps the last synced version in a log of checksummed lines. A kill can tear only the last line, which is dropped. Any
 * other damage empties the base, and a merge without a base deletes and overwrites nothing.
 */
export class SyncIndex {
  readonly base = new Tree<BaseEntry>()
  /**
   * What files had when they left the base, because they were ignored, left out or hidden. It tells an edit from a conflict
   * when they return, and never justifies a deletion.
   */
  readonly ancestors = new Map<string, LocalFile>()
  readonly handed = new HandedPaths()
  readonly notes: Notes = {
    counters: {},
    version: null,
    paused: null,
    incoming: [],
    offers: [],
    unsent: [],
    halfMoves: [],
    syncsLinks: false,
    markerFile: null,
    swept: 0,
    sharing: null,
    partners: [],
  }
  readonly #disk: Disk
  readonly #directory: string
  readonly #header: string
  readonly #queue = new Semaphore(1)
  /** How many entries the log holds. It is infinite if the log must be written anew before anything is appended. */
  #logged = Infinity

  constructor(disk: Disk, directory: string, marker: string) {
    this.#disk = disk
    this.#directory = directory
    this.#header = lineOf({ format: FORMAT, marker })
  }

  async load(): Promise<void> {
    const text = await readText(this.#disk, join(this.#directory, 'index'))
    if (text?.startsWith(this.#header) !== true) return
    const lines = text.slice(this.#header.length).split('\n')
    const isTorn = lines.pop() !== ''
    if (!lines.every((line) => line.slice(0, 8) === checksum(line.slice(9)))) return
    if (!isTorn) this.#logged = 0
    for (const line of lines) this.#apply(JSON.parse(line.slice(9)) as Update)
  }

  /** Makes an update durable, and only then applies it. */
  save(update: Update): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#logged > 3 * this.#size + LINE_ENTRIES) await this.#rewrite()
      const logged = this.#logged
      this.#logged = Infinity
      await this.#disk.append(join(this.#directory, 'index'), lineOf(update))
      this.#logged = logged
      this.#apply(update)
    })
  }

  get #size(): number {
    return this.base.size + this.ancestors.size + this.handed.size
  }

  #apply(update: Update & { outgoing?: Offer | null }): void {
    const { entries = [], ancestors = [], handed = [], newPartners, reset, outgoing, ...notes } = update
    if (reset === true) {
      for (const known of [this.base, this.ancestors]) known.clear()
      // Without a base, nothing can be handed over before the next merge with a version.
      this.handed.apply(Array.from(this.handed.keys(), (path) => [path, null]))
      this.notes.sharing &&= { ...this.notes.sharing, list: '' }
    }
    this.handed.apply(handed)
    if (newPartners !== undefined) this.notes.partners = [...new Set([...this.notes.partners, ...newPartners])]
    for (const [path, entry] of entries) {
      this.base.set(path, entry ?? undefined)
      if (entry !== null) this.ancestors.delete(path)
      if (this.handed.has(path)) this.handed.touch(path)
    }
    for (const [path, file] of ancestors) {
      if (file === null) this.ancestors.delete(path)
      else this.ancestors.set(path, { ...file, stamp: '' })
    }
    Object.assign(this.notes, notes)
    this.#logged += 1 + entries.length + ancestors.length + handed.length + (notes.incoming?.length ?? 0)
    for (const offer of notes.offers ?? []) this.#logged += offer.entries.length
    if (outgoing === undefined) return
    // Release 1d45bbe wrote this line. The log is then written anew in today's form.
    this.notes.offers = outgoing === null ? [] : [outgoing]
    this.#logged = Infinity
  }

  async #rewrite(): Promise<void> {
    const temporary = join(this.#directory, 'index.new')
    if ((await this.#disk.stat(temporary)) !== undefined) await this.#disk.unlink(temporary)
    await this.#disk.create(temporary, this.#lines(), { mode: 0o600 })
    await this.#disk.rename(temporary, join(this.#directory, 'index'))
    await this.#disk.flushDirectory(this.#directory)
    this.#logged = this.#size
  }

  *#lines(): Generator<Uint8Array> {
    yield Buffer.from(this.#header + lineOf(this.notes))
    const entries: Entries = []
    for (const entry of this.base.entries()) {
      if (entries.push(entry) === LINE_ENTRIES) yield Buffer.from(lineOf({ entries: entries.splice(0) }))
    }
    yield Buffer.from(lineOf({ entries }))
    for (const all = [...this.ancestors]; all.length > 0;)
      yield Buffer.from(lineOf({ ancestors: all.splice(-LINE_ENTRIES) }))
    for (const all = [...this.handed]; all.length > 0;) yield Buffer.from(lineOf({ handed: all.splice(-LINE_ENTRIES) }))
  }
}
