import { parentOf, type Found, type Selection, type Source } from '../content/index.ts'
import type { Known, Listing, RecordFile } from './records.ts'
import type { Stamper } from './stamper.ts'

/** How a directory differs from the last time that it was added. The counts are of files and links. */
export interface Changes {
  added: number
  changed: number
  removed: number
  unchanged: number
  /** The files that had to be read, and their bytes. */
  readFiles: number
  readBytes: number
}

/** The reading of one source, beside the record of its last one. */
export class Reading implements Selection {
  readonly source: Source
  readonly #stamper: Stamper
  readonly #record: RecordFile | undefined
  readonly #layout: string
  readonly #earlier: Listing | undefined
  /** The paths that are sent. Without this set, all are. */
  #sent: Set<string> | undefined
  #readFiles = 0
  #readBytes = 0

  constructor(source: Source, stamper: Stamper, record: RecordFile | undefined, layout: string) {
    this.source = source
    this.#stamper = stamper
    this.#record = record
    this.#layout = layout
    const last = record?.load()
    this.#earlier = last?.layout === layout ? last.entries : undefined
  }

  /** The root of the last reading. */
  get base(): string | undefined {
    return this.#earlier?.get('')?.cid
  }

  /** From now on, only what has changed is sent, with the directories above it. */
  buildOnBase(): void {
    const sent = (this.#sent = new Set(['']))
    const send = (path: string): void => {
      for (let above = path; !sent.has(above); above = parentOf(above)) sent.add(above)
    }
    for (const [path, found] of this.source.entries) {
      const known = this.#earlier!.get(path)
      if (known?.stamp !== found.stamp || known.type !== found.type) send(path)
    }
    for (const path of this.removed()) send(parentOf(path))
  }

  sendAll(): void {
    ;[this.#sent, this.#readFiles, this.#readBytes] = [undefined, 0, 0]
  }

  choose(below: string, found: Found): boolean | string {
    if (this.#sent?.has(below) === false) return false
    if (found.type === 'file') this.#stamper.begin()
    const known = this.#sent && this.#earlier!.get(below)
    return found.type === 'directory' && known?.type === 'directory' ? known.cid! : true
  }

  onRead(found: Found, stats: Parameters<Selection['onRead']>[1]): void {
    found.stamp = this.#stamper.stampOf(stats)
    this.#readFiles++
    this.#readBytes += found.size
  }

  *removed(): Generator<string> {
    const { entries } = this.source
    for (const path of this.#sent === undefined ? [] : this.#earlier!.keys())
      if (!entries.has(path) && entries.get(parentOf(path))?.type === 'directory') yield path
  }

  /** @returns the entry of the last reading, if this one takes it over */
  kept(below: string): Known | undefined {
    return this.#sent?.has(below) === false ? this.#earlier!.get(below) : undefined
  }

  /** Call it when the node has reported every entry. @returns undefined for a first reading */
  changes(): Changes | undefined {
    if (this.#earlier === undefined) return undefined
    const counts = { added: 0, changed: 0, removed: 0, unchanged: 0 }
    for (const [path, found] of this.source.entries) {
      if (found.type === 'directory') continue
      const known = this.#earlier.get(path)
      if (known === undefined || known.type === 'directory') counts.added++
      else counts[(found.cid ?? known.cid) === known.cid ? 'unchanged' : 'changed']++
    }
    for (const known of this.#earlier.values()) if (known.type !== 'directory') counts.removed++
    counts.removed -= counts.changed + counts.unchanged
    return { ...counts, readFiles: this.#readFiles, readBytes: this.#readBytes }
  }

  async save(): Promise<void> {
    const entries: Listing = this.source.entries
    if (this.#record === undefined || (this.#sent?.size === 1 && entries.get('')!.cid === this.base)) return
    for (const [path, found] of entries) {
      const known = this.kept(path) ?? found
      if (known.cid === undefined) return
      if (known !== found) entries.set(path, known)
    }
    await this.#record.save({ entries, others: [], layout: this.#layout })
  }
}
