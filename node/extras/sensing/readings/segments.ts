import { zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { ByteWriter, ParquetWriter, type SchemaElement } from 'hyparquet-writer'
import { cutEvery, DAY_US, HOUR_US, joined, sliced, type Columns } from './format/columns.ts'
import { entrySizeOf, MAX_ENTRY_BYTES } from './format/series-entry.ts'
import { countOf, directoryOf, PLAIN, rowsOf, tableOf, united, type IsWanted, type Table } from './format/table.ts'
import {
  decodeTable,
  DIRECTORY_KEY,
  GROUP_ROWS,
  MAX_SERIES_READINGS,
  SECRET_KEY,
  type Unzstd,
} from './format/segment.ts'
import { decodeSegment, MAX_SEGMENT_BYTES, MAX_SEGMENT_READINGS, UTC_MARK } from './format/segment.ts'
import { keyOf } from './format/tree.ts'

/** Days share a segment up to this many readings, because a file has some 400 bytes of overhead. */
const SPARSE_READINGS = 8192
const HISTORY_US = 31 * DAY_US
/** A day of hourly readings has one more when the clocks change. */
const HOURLY_READINGS = 25
const SAMPLE_READINGS = 4096

const SCHEMA: SchemaElement[] = [
  { name: 'readings', num_children: 2 },
  {
    name: 'time',
    type: 'INT64',
    repetition_type: 'REQUIRED',
    converted_type: 'TIMESTAMP_MICROS',
    logical_type: { type: 'TIMESTAMP', isAdjustedToUTC: true, unit: 'MICROS' },
  },
  { name: 'value', type: 'DOUBLE', repetition_type: 'REQUIRED' },
]

const SERIES_SCHEMA: SchemaElement[] = [
  { name: 'readings', num_children: 3 },
  ...SCHEMA.slice(1),
  { name: 'series', type: 'BYTE_ARRAY', repetition_type: 'REQUIRED', converted_type: 'UTF8' },
]

const unzstd: Unzstd = (packed, length) => zstdDecompressSync(packed, { maxOutputLength: length })

export function readSegment(bytes: Uint8Array): Columns {
  return decodeSegment(bytes, unzstd)
}

export function readTable(bytes: Uint8Array, isWanted?: IsWanted): Table {
  return decodeTable(bytes, unzstd, isWanted)
}

/**
 * @param readings - ordered; a table is either plain or has only named series, in the order of their names
 * @param record - says whose readings these are, so that equal readings of two sites are two files
 * @param secret - that of a segment of series which this one replaces
 */
export function writeSegment(readings: Columns | Table, record: string, isUtc = false, secret?: string): Uint8Array {
  const [table, writer] = [tableOf(readings), new ByteWriter()]
  const [{ timesUs, values }, isPlain] = [joined([...table.values()]), table.has(PLAIN)]
  const marks = isPlain ? (isUtc ? [UTC_MARK] : []) : [{ key: DIRECTORY_KEY, value: directoryOf(table) }]
  if (secret !== undefined) marks.push({ key: SECRET_KEY, value: secret })
  const schema = isPlain ? SCHEMA : SERIES_SCHEMA
  const file = new ParquetWriter({
    writer,
    // The library would convert each time once more if it knew their meaning, so only the footer gets that.
    schema: schema.with(1, { name: 'time', type: 'INT64', repetition_type: 'REQUIRED' }),
    codec: 'ZSTD',
    compressors: { ZSTD: (page) => zstdCompressSync(page) },
    statistics: false,
    kvMetadata: [{ key: 'kairos', value: record }, ...marks],
  })
  const times = asIntegers(timesUs)
  const names = isPlain ? [] : nameOfEachRow(table)
  const rowGroupSize = isPlain ? MAX_SEGMENT_READINGS : GROUP_ROWS
  for (let at = 0; at < times.length; at += rowGroupSize) {
    const [end, data] = [at + rowGroupSize, values.subarray(at, at + rowGroupSize)]
    const columnData = [
      { name: 'time', data: times.subarray(at, end), encoding: 'DELTA_BINARY_PACKED' as const },
      { name: 'value', data, encoding: encodingFor(data.subarray(0, SAMPLE_READINGS)) },
      ...(isPlain ? [] : [{ name: 'series', data: names.slice(at, end), encoding: 'RLE_DICTIONARY' as const }]),
    ]
    void file.write({ columnData, rowGroupSize, pageSize: MAX_SEGMENT_BYTES })
  }
  file.schema = schema
  void file.finish()
  return writer.getBytes().slice()
}

/** Makes no BigInt for each time. */
function asIntegers(timesUs: Float64Array): BigInt64Array {
  const halves = new Uint32Array(2 * timesUs.length)
  for (let at = 0; at < timesUs.length; at++) {
    halves[2 * at + 1] = timesUs[at]! / 2 ** 32
    halves[2 * at] = timesUs[at]! - 2 ** 32 * halves[2 * at + 1]!
  }
  return new BigInt64Array(halves.buffer)
}

function nameOfEachRow(table: Table): string[] {
  const names: string[] = []
  for (const [series, { values }] of table) {
    const from = names.length
    names.length += values.length
    names.fill(series, from)
  }
  return names
}

/** Writes ordered series as one segment. @returns undefined if they do not fit into one */
export function writeIfFitting(table: Table, record: string, secret?: string): Uint8Array | undefined {
  if (countOf(table) > MAX_SERIES_READINGS || entrySizeOf(table) > MAX_ENTRY_BYTES) return undefined
  const bytes = writeSegment(table, record, false, secret)
  return bytes.length <= MAX_SEGMENT_BYTES ? bytes : undefined
}

/** Writes ordered series of one month as one segment, or as several if they do not fit. */
export function* writeHalving(
  table: Table,
  record: string,
  secret?: string,
): Generator<{ table: Table; bytes: Uint8Array }> {
  const bytes = writeIfFitting(table, record, secret)
  if (bytes !== undefined) return yield { table, bytes }
  const half = countOf(table) >> 1
  for (const rows of [rowsOf(table, 0, half), rowsOf(table, half)]) yield* writeHalving(rows, record, secret)
}

/** Cuts ordered series into days. Sparse days of one month stay together. */
export function cutIntoDays(table: Table): Table[] {
  const days = new Map<number, Map<string, Columns>>()
  for (const [series, columns] of table) {
    for (const piece of cutEvery(columns, DAY_US)) {
      const day = Math.floor(piece.timesUs[0]! / DAY_US)
      days.set(day, (days.get(day) ?? new Map<string, Columns>()).set(series, piece))
    }
  }
  const groups: { month: string; count: number; tables: Table[] }[] = []
  for (const [day, one] of [...days].sort(([a], [b]) => a - b)) {
    const [month, count, last] = [keyOf(day * DAY_US, 'month'), countOf(one), groups.at(-1)]
    if (last?.month !== month || last.count + count > SPARSE_READINGS) groups.push({ month, count, tables: [one] })
    else Object.assign(last, { count: last.count + count, tables: [...last.tables, one] })
  }
  return groups.map(({ tables }) => united(tables))
}

/** Rounded values repeat and pack best as they are. Others pack better with their bytes sorted by position. */
function encodingFor(sample: Float64Array): 'PLAIN' | 'BYTE_STREAM_SPLIT' {
  const plain = new Uint8Array(sample.buffer, sample.byteOffset, sample.byteLength)
  const split = plain.map((_, at) => plain[8 * (at % sample.length) + Math.floor(at / sample.length)]!)
  return zstdCompressSync(split).length < zstdCompressSync(plain).length ? 'BYTE_STREAM_SPLIT' : 'PLAIN'
}

/**
 * Cuts ordered readings into the contents of segments. The index has no hourly sums for a segment of several days. So
 * days of a month share one only if each lies within an hour, or is part of a long history of hourly readings.
 */
export function cutIntoSegments(columns: Columns): Columns[] {
  const pieces: Columns[] = []
  const monthOf = ({ timesUs }: Columns): string => keyOf(timesUs[0]!, 'month')
  const isHistory = columns.timesUs.at(-1)! - columns.timesUs[0]! > HISTORY_US
  const hourOf = (timeUs: number): number => Math.floor(timeUs / HOUR_US)
  let wasSparse = false
  for (const day of cutEvery(columns, DAY_US)) {
    const [last, { length }] = [pieces.at(-1), day.values]
    const isSparse = hourOf(day.timesUs[0]!) === hourOf(day.timesUs.at(-1)!) || (isHistory && length <= HOURLY_READINGS)
    const mayShare = isSparse && wasSparse
    wasSparse = isSparse
    if (mayShare && last!.values.length + length <= SPARSE_READINGS && monthOf(last!) === monthOf(day)) {
      pieces[pieces.length - 1] = joined([last!, day])
      continue
    }
    const size = Math.ceil(length / Math.ceil(length / MAX_SEGMENT_READINGS))
    for (let at = 0; at < length; at += size) pieces.push(sliced(day, at, at + size))
  }
  return pieces
}
