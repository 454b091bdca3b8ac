/**
 * A segment is one immutable file of the index. It has a preamble, a header in JSON, the columns that a search scans, and
 * the texts. The index can always be built again, so nothing is flushed, and a damaged segment is dropped.
 */
import { open, readFile, writeFile } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import type { Kind } from '../routes.ts'
import { Postings } from './postings.ts'
import { hasVector } from './vectors.ts'
import { rename } from '../../../../base/system/files.ts'

/** A change to the layout, to the terms or to the passages needs a new number, which makes nodes index again. */
const FORMAT = 2
/** The format, the header's size and the header's checksum. */
const PREAMBLE_BYTES = 12

export type Skip = 'binary' | 'encrypted' | 'huge' | 'malformed' | 'unavailable'

/** One thing that a search can find. Items stay in memory, so whatever only a hit needs is in `Details`. */
export interface Item {
  /** The pin, name or journal to which it belongs. */
  group: string
  path: string
  kind: Kind
  /** Unix milliseconds. */
  time: number
  /** It changes when the content does. */
  stamp: string
  skipped: Skip | null
  /** The number of passages of its text. */
  passages: number
}

export interface Details {
  name: string
  /** The words by which it is called, such as its path. */
  label: string
  cid: string | null
  size: number | null
}

/** An item with all its data. The first row holds its label and details, and each further row holds a passage. */
export interface Entry {
  item: Item
  terms: Int32Array[]
  texts: Buffer[]
  /** One for each passage, or for the label if there is no passage. */
  vectors: (Buffer | undefined)[]
}

/** The number of an item's vectors, which is also what it counts towards the limit of the index. */
export const slotsOf = ({ passages }: Item): number => Math.max(1, passages)

interface StoredColumns {
  /** Row `r` has the terms from `termBounds[r]` up to `termBounds[r + 1]`. */
  termBounds: Int32Array
  textBounds: Int32Array
  terms: Int32Array
  vectors: Buffer
}

/** What a search keeps in memory. */
export interface Columns extends Omit<StoredColumns, 'terms'> {
  postings: Postings
}

interface Layout {
  rows: number
  terms: number
  /** The model that made the vectors. */
  model: string
  stride: number
  embedded: number
  columnBytes: number
  textBytes: number
  columnSum: number
  textSum: number
}

type ItemRow = [group: number, path: string, kind: Kind, time: number, stamp: string, Skip | null, passages: number]

export class DamagedSegment extends Error {}

const bytesOf = (array: Int32Array): Buffer => Buffer.from(array.buffer, array.byteOffset, array.byteLength)

function boundsOf(rows: readonly { length: number }[]): Int32Array {
  const bounds = new Int32Array(rows.length + 1)
  for (const [row, { length }] of rows.entries()) bounds[row + 1] = bounds[row]! + length
  return bounds
}

export class Segment {
  readonly file: string
  readonly items: readonly Item[]
  readonly layout: Layout
  /** Items that were removed or replaced, and that the next rewrite leaves out. */
  readonly dead = new Set<Item>()
  readonly slots: number
  readonly #columnsAt: number
  #columns: Columns | undefined

  private constructor(file: string, items: readonly Item[], layout: Layout, headerBytes: number) {
    this.file = file
    this.items = items
    this.layout = layout
    this.slots = items.reduce((sum, item) => sum + slotsOf(item), 0)
    this.#columnsAt = PREAMBLE_BYTES + headerBytes
  }

  get bytes(): number {
    return this.#columnsAt + this.layout.columnBytes + this.layout.textBytes
  }

  static async write(file: string, entries: readonly Entry[], model: string): Promise<Segment> {
    const items = entries.map(({ item }) => item)
    const [terms, texts] = [entries.flatMap((entry) => entry.terms), entries.flatMap((entry) => entry.texts)]
    const vectors = entries.flatMap((entry) => entry.vectors)
    const stride = vectors.find((vector) => vector !== undefined)?.length ?? 0
    const missing = Buffer.alloc(stride)
    const termBounds = boundsOf(terms)
    const slots = vectors.map((vector) => (vector?.length === stride ? vector : missing))
    const columns = Buffer.concat([...[termBounds, boundsOf(texts), ...terms].map(bytesOf), ...slots])
    const text = Buffer.concat(texts)
    const layout: Layout = {
      rows: terms.length,
      terms: termBounds.at(-1)!,
      model,
      stride,
      embedded: slots.filter((slot) => slot !== missing).length,
      columnBytes: columns.length,
      textBytes: text.length,
      columnSum: crc32(columns),
      textSum: crc32(text),
    }
    const groups = new Map([...new Set(items.map(({ group }) => group))].map((group, index) => [group, index]))
    const rows = items.map(({ group, path, kind, time, stamp, skipped, passages }): ItemRow => [
      groups.get(group)!,
      path,
      kind,
      time,
      stamp,
      skipped,
      passages,
    ])
    const header = Buffer.from(JSON.stringify([layout, [...groups.keys()], rows]))
    const preamble = bytesOf(Int32Array.of(FORMAT, header.length, crc32(header)))
    await writeFile(`${file}.new`, [preamble, header, columns, text], { mode: 0o600 })
    await rename(`${file}.new`, file)
    return new Segment(file, items, layout, header.length)
  }

  /** Reads only the header. @throws {DamagedSegment} */
  static async open(file: string): Promise<Segment> {
    const [format, headerBytes = 0, sum] = new Int32Array((await readPart(file, 0, PREAMBLE_BYTES)).buffer)
    if (format !== FORMAT) throw new DamagedSegment()
    const header = await readPart(file, PREAMBLE_BYTES, headerBytes)
    if ((crc32(header) | 0) !== sum) throw new DamagedSegment()
    const [layout, groups, rows] = JSON.parse(header.toString()) as [Layout, string[], ItemRow[]]
    const items = rows.map(([group, path, kind, time, stamp, skipped, passages]): Item => {
      return { group: groups[group]!, path, kind, time, stamp, skipped, passages }
    })
    return new Segment(file, items, layout, headerBytes)
  }

  /** The columns stay in memory until `release`. @throws {DamagedSegment} */
  async columns(): Promise<Columns> {
    if (this.#columns !== undefined) return this.#columns
    const { terms, ...others } = this.#columnsIn(await readPart(this.file, this.#columnsAt, this.layout.columnBytes))
    return (this.#columns = { ...others, postings: new Postings(terms, others.termBounds) })
  }

  release(): void {
    this.#columns = undefined
  }

  /** @param row - 0 for the item's details, and otherwise the number of a passage @throws {DamagedSegment} */
  async read(item: Item, row: number): Promise<{ details: Details; passage: string }> {
    const { textBounds } = await this.columns()
    let first = 0
    for (let at = 0; this.items[at] !== item; at++) first += 1 + this.items[at]!.passages
    const textOf = async (at: number): Promise<string> => {
      const from = this.#columnsAt + this.layout.columnBytes + textBounds[at]!
      return (await readPart(this.file, from, textBounds[at + 1]! - textBounds[at]!)).toString()
    }
    const [json, passage] = await Promise.all([textOf(first), row === 0 ? '' : textOf(first + row)])
    try {
      return { details: JSON.parse(json) as Details, passage }
    } catch {
      throw new DamagedSegment()
    }
  }

  /** Returns the living entries, with their vectors if these are of `model`. @throws {DamagedSegment} */
  async entries(model: string): Promise<Entry[]> {
    const { columnBytes, textSum, stride } = this.layout
    const file = await readFile(this.file).catch(damagedIfAbsent)
    const text = file.subarray(this.#columnsAt + columnBytes)
    if (crc32(text) !== textSum) throw new DamagedSegment()
    const aligned = Buffer.from(Uint8Array.from(file.subarray(this.#columnsAt, this.#columnsAt + columnBytes)).buffer)
    const { termBounds, textBounds, terms, vectors } = this.#columnsIn(aligned)
    let [row, slot] = [0, 0]
    const all = this.items.map((item): Entry => {
      const rows = Array.from({ length: 1 + item.passages }, () => row++)
      const starts = Array.from({ length: slotsOf(item) }, () => stride * slot++)
      const isKept = (at: number): boolean => model === this.layout.model && hasVector(vectors, at)
      return {
        item,
        terms: rows.map((at) => terms.subarray(termBounds[at], termBounds[at + 1])),
        texts: rows.map((at) => text.subarray(textBounds[at], textBounds[at + 1])),
        vectors: starts.map((at) => (isKept(at) ? vectors.subarray(at, at + stride) : undefined)),
      }
    })
    return all.filter(({ item }) => !this.dead.has(item))
  }

  #columnsIn(bytes: Buffer): StoredColumns {
    const { rows, terms, columnSum } = this.layout
    if (crc32(bytes) !== columnSum) throw new DamagedSegment()
    const numbers = new Int32Array(bytes.buffer, 0, 2 * (rows + 1) + terms)
    return {
      termBounds: numbers.subarray(0, rows + 1),
      textBounds: numbers.subarray(rows + 1, 2 * (rows + 1)),
      terms: numbers.subarray(2 * (rows + 1)),
      vectors: bytes.subarray(numbers.byteLength),
    }
  }
}

function damagedIfAbsent(error: NodeJS.ErrnoException): never {
  throw error.code === 'ENOENT' ? new DamagedSegment() : error
}

async function readPart(file: string, from: number, length: number): Promise<Buffer> {
  const handle = await open(file).catch(damagedIfAbsent)
  try {
    if (length < 0 || (length > 65_536 && from + length > (await handle.stat()).size)) throw new DamagedSegment()
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafeSlow(length), 0, length, from)
    if (bytesRead < length) throw new DamagedSegment()
    return buffer
  } finally {
    await handle.close()
  }
}
