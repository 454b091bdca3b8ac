/** What the index says about each series of a segment (protocols/readings/spec.md, "Series"). */
import { concatBytes } from '../../../../../consensus/light/bytes.ts'
import { sha256 } from '../../../../../protocols/shared/sha256.ts'
import {
  cutEvery,
  fromBytes,
  HOUR_US,
  summaryOf,
  toBytes,
  within,
  type Columns,
  type Span,
  type Summary,
} from './columns.ts'
import { secretOf } from './segment.ts'
import { countOf, endsOf, PLAIN, type IsWanted, type Table } from './table.ts'
import { cidOfBlock, entryOfSegment, partsOf, type SegmentEntry } from './tree.ts'

const SALT_BYTES = 32
const SUM_BYTES = 40
/** The entries of one commit have at most this size, so that they fit into a block of the index. */
export const MAX_ENTRY_BYTES = 400_000

export type Marks = Pick<SegmentEntry, 'expiresMs' | 'isImported' | 'isRepeat' | 'keepS' | 'sinceMs'>

/** @param table - the ordered readings of the segment, which is either plain or has only named series */
export function entryOf(bytes: Uint8Array, table: Table, marks: Marks): SegmentEntry {
  if (table.has(PLAIN)) return entryOfSegment(bytes, table.get(PLAIN)!, marks)
  const { expiresMs, isImported, isRepeat, keepS = 1, sinceMs = 0 } = marks
  return {
    cid: cidOfBlock('segment', bytes),
    ...endsOf(table),
    count: countOf(table),
    min: 0,
    max: 0,
    sum: 0,
    parts: [],
    expiresMs,
    isImported,
    isRepeat,
    keepS,
    sinceMs,
    bytes: bytes.length,
    series: Array.from(piecesOf(bytes, table), ([series, piece]) => [series, cidOfBlock('segment', piece)]),
    sums: Array.from(table.values(), (columns) => sumsOf(Array.from(cutEvery(columns, HOUR_US), summaryOf))),
  }
}

/** Tells whether a segment of series may be replaced by one with these marks, which never shortens its life. */
export function mayMerge(entry: SegmentEntry, marks: Marks, sealedMs = 0): boolean {
  const isSameKind = !entry.isRepeat && !marks.isRepeat && entry.isImported === marks.isImported
  return isSameKind && (entry.sinceMs ?? 0) > sealedMs && entry.expiresMs <= marks.expiresMs
}

/** Returns a little more than the size of the entry that these readings get. */
export function entrySizeOf(table: Table): number {
  const hoursIn = (columns: Columns): number => cutEvery(columns, HOUR_US).reduce((count) => count + 1, 0)
  const sizeOf = ([series, columns]: [string, Columns]): number =>
    series === PLAIN ? 0 : new TextEncoder().encode(series).length + 72 + SUM_BYTES * hoursIn(columns)
  return table.entries().reduce((sum, one) => sum + sizeOf(one), 2048)
}

/**
 * A piece is what a proof holds of one series. Its salt keeps others from guessing a few readings from their hash. An
 * erasure changes only the pieces that lose readings, so the site's signature still covers the others.
 */
export function* piecesOf(segment: Uint8Array, table: Table): Generator<[series: string, piece: Uint8Array]> {
  const secret = secretOf(segment)
  for (const [series, columns] of table) {
    const salt = sha256(new TextEncoder().encode(`${secret} ${columns.values.length} ${series}`))
    yield [series, concatBytes(salt, toBytes(columns))]
  }
}

export const readingsOfPiece = (piece: Uint8Array): Columns => fromBytes(piece.subarray(SALT_BYTES))
export const sizeOfPiece = (count: number): number => SALT_BYTES + 16 * count

export function hasSeries({ series }: SegmentEntry, isWanted: IsWanted): boolean {
  return series === undefined ? isWanted(PLAIN) : series.some(([name]) => isWanted(name))
}

/** Returns the sums of the wanted series, which outlive the segment. */
export function partsBySeries(entry: SegmentEntry, isWanted: IsWanted = () => true): Map<string, Summary[]> {
  if (entry.series === undefined) return new Map(isWanted(PLAIN) ? [[PLAIN, partsOf(entry)]] : [])
  const wanted = entry.series.flatMap(([series], at) => (isWanted(series) ? { series, sums: entry.sums?.[at] } : []))
  return new Map(wanted.map(({ series, sums }) => [series, partsIn(sums ?? new Uint8Array())]))
}

/** Returns, for each series of ordered readings that has some within the reach of a segment, the span that the segment has of it. */
export function touched(entry: SegmentEntry, table: Table): Map<string, Span> {
  const spans = new Map<string, Span>()
  for (const [series, parts] of partsBySeries(entry, (name) => table.has(name))) {
    const span = { fromUs: parts[0]!.firstUs, toUs: parts.at(-1)!.lastUs + 1 }
    if (within(table.get(series)!, span).values.length > 0) spans.set(series, span)
  }
  return spans
}

/** Returns the entry of an expired segment with only some of its sums, or null if none is left. */
export function withParts(entry: SegmentEntry, parts: ReadonlyMap<string, readonly Summary[]>): SegmentEntry | null {
  const all = [...parts.values()].flat()
  if (all.length === 0) return null
  const total = all.reduce((a, b) => ({
    firstUs: Math.min(a.firstUs, b.firstUs),
    lastUs: Math.max(a.lastUs, b.lastUs),
    count: a.count + b.count,
    min: Math.min(a.min, b.min),
    max: Math.max(a.max, b.max),
    sum: a.sum + b.sum,
  }))
  if (entry.series === undefined)
    return {
      ...entry,
      ...total,
      parts: all.map((one) => [one.firstUs, one.lastUs, one.count, one.min, one.max, one.sum]),
    }
  const series = entry.series.filter(([name]) => parts.get(name)?.length)
  const { firstUs, lastUs, count } = total
  return { ...entry, firstUs, lastUs, count, series, sums: series.map(([name]) => sumsOf(parts.get(name)!)) }
}

function sumsOf(parts: readonly Summary[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(SUM_BYTES * parts.length))
  for (const [k, { firstUs, lastUs, count, min, max, sum }] of parts.entries()) {
    for (const [at, value] of [firstUs, min, max, sum].entries()) view.setFloat64(SUM_BYTES * k + 8 * at, value, true)
    view.setUint32(SUM_BYTES * k + 32, lastUs - firstUs, true)
    view.setUint32(SUM_BYTES * k + 36, count, true)
  }
  return new Uint8Array(view.buffer)
}

function partsIn(sums: Uint8Array): Summary[] {
  const view = new DataView(sums.buffer, sums.byteOffset, sums.length)
  return Array.from({ length: Math.floor(sums.length / SUM_BYTES) }, (_, k) => {
    const double = (at: number): number => view.getFloat64(SUM_BYTES * k + 8 * at, true)
    const [lengthUs, count] = [view.getUint32(SUM_BYTES * k + 32, true), view.getUint32(SUM_BYTES * k + 36, true)]
    return { firstUs: double(0), lastUs: double(0) + lengthUs, count, min: double(1), max: double(2), sum: double(3) }
  })
}
