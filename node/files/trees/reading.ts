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

/** The reading of one source, beside the record of its last one. An entry that is taken over from that has its CID at once. */
export class Reading implements Selection {
  readonly source: Source
  readonly #stamper: Stamper
  readonly #record: RecordFile | undefined
  readonly #layout: string
  readonly #earlier: Listing | undefined
  /** The paths that are sent. Without this set, all are. */
  #sent: Set<string> | undefined
  /** The earlier paths that the scan has not found. */
  #gone: string[] = []
  #keptFiles = 0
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
    const [entries, earlier]: [Listing, Listing] = [this.source.entries, this.#earlier!]
    let matched = 0
    for (const [path, found] of entries) {
      const known = earlier.get(path)
      if (known !== undefined) matched++
      if (known?.stamp !== found.stamp || known.type !== found.type) send(path)
      else {
        found.cid = known.cid!
        if (known.dagSize !== undefined) found.dagSize = known.dagSize
        if (found.type !== 'directory') this.#keptFiles++
      }
    }
    if (matched < earlier.size)
      this.#gone = earlier
        .keys()
        .filter((path) => !entries.has(path))
        .toArray()
    for (const path of this.removed()) send(parentOf(path))
    for (const path of sent) delete entries.get(path)!.cid
  }

  sendAll(): void {
    ;[this.#sent, this.#keptFiles, this.#readFiles, this.#readBytes] = [undefined, 0, 0, 0]
    for (const found of this.source.entries.values()) delete found.cid
  }

  choose(below: string, found: Found): boolean | string {
    if (this.#sent !== undefined && found.cid !== undefined) return false
    if (found.type === 'file') this.#stamper.begin()
    const known = this.#sent && this.#earlier!.get(below)
    return found.type === 'directory' && known?.type === 'directory' ? known.cid! : true
  }

  onRead(found: Found, stats: Parameters<Selection['onRead']>[1]): void {
    found.stamp = this.#stamper.stampOf(stats)
    this.#readFiles++
    this.#readBytes += found.size
  }

  removed(): string[] {
    return this.#absent().filter((path) => this.source.entries.get(parentOf(path))?.type === 'directory')
  }

  /** A file may also vanish between the scan and its reading. */
  #absent(): string[] {
    const hasVanished = (path: string): boolean => !this.source.entries.has(path) && this.#earlier!.has(path)
    return this.#sent === undefined ? [] : [...this.#gone, ...this.#sent.values().filter(hasVanished)]
  }

  #sentEntries(): [string, Known][] {
    const { entries } = this.source
    if (this.#sent === undefined) return [...entries]
    return [...this.#sent].flatMap((path): [string, Known][] => (entries.has(path) ? [[path, entries.get(path)!]] : []))
  }

  /** Call it when the node has reported every entry. @returns undefined for a first reading */
  changes(): Changes | undefined {
    if (this.#earlier === undefined) return undefined
    const counts = { added: 0, changed: 0, removed: 0, unchanged: this.#keptFiles }
    for (const [path, found] of this.#sentEntries()) {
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
    const sent = this.#sentEntries()
    if (sent.some(([, { cid }]) => cid === undefined)) return
    if (this.#sent !== undefined && this.#record.amend(this.#earlier!, sent, this.#absent())) return
    await this.#record.save({ entries, others: [], layout: this.#layout })
  }
}
