import { zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import { ByteWriter, ParquetWriter, type SchemaElement } from 'hyparquet-writer'
import { cutEvery, DAY_US, joined, sliced, type Columns } from './format/columns.ts'
import { decodeSegment, MAX_SEGMENT_BYTES, MAX_SEGMENT_READINGS, UTC_MARK } from './format/segment.ts'
import { keyOf } from './format/tree.ts'

/** Days share a segment up to this many readings, because a file has some 400 bytes of overhead. */
const SPARSE_READINGS = 8192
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

export function readSegment(bytes: Uint8Array): Columns {
  return decodeSegment(bytes, (packed, length) => zstdDecompressSync(packed, { maxOutputLength: length }))
}

/** @param record - says whose readings these are, so that equal readings of two sites are two files */
export function writeSegment({ timesUs, values }: Columns, record: string, isUtc = false): Uint8Array {
  const writer = new ByteWriter()
  const file = new ParquetWriter({
    writer,
    schema: SCHEMA,
    codec: 'ZSTD',
    compressors: { ZSTD: (page) => zstdCompressSync(page) },
    statistics: false,
    kvMetadata: [{ key: 'kairos', value: record }, ...(isUtc ? [UTC_MARK] : [])],
  })
  const times = new BigInt64Array(timesUs.length)
  for (let at = 0; at < times.length; at++) times[at] = BigInt(timesUs[at]!)
  const columnData = [
    { name: 'time', data: times, encoding: 'DELTA_BINARY_PACKED' as const },
    { name: 'value', data: values, encoding: encodingFor(values.subarray(0, SAMPLE_READINGS)) },
  ]
  void file.write({ columnData, rowGroupSize: MAX_SEGMENT_READINGS, pageSize: MAX_SEGMENT_BYTES })
  void file.finish()
  return writer.getBytes().slice()
}

/** Rounded values repeat and pack best as they are. Others pack better with their bytes sorted by position. */
function encodingFor(sample: Float64Array): 'PLAIN' | 'BYTE_STREAM_SPLIT' {
  const plain = new Uint8Array(sample.buffer, sample.byteOffset, sample.byteLength)
  const split = plain.map((_, at) => plain[8 * (at % sample.length) + Math.floor(at / sample.length)]!)
  return zstdCompressSync(split).length < zstdCompressSync(plain).length ? 'BYTE_STREAM_SPLIT' : 'PLAIN'
}

/** Cuts ordered readings into the contents of segments. Each lies within a day, or within a month if it is sparse. */
export function cutIntoSegments(columns: Columns): Columns[] {
  const pieces: Columns[] = []
  const monthOf = ({ timesUs }: Columns): string => keyOf(timesUs[0]!, 'month')
  for (const day of cutEvery(columns, DAY_US)) {
    const [last, { length }] = [pieces.at(-1), day.values]
    if (last !== undefined && last.values.length + length <= SPARSE_READINGS && monthOf(last) === monthOf(day)) {
      pieces[pieces.length - 1] = joined([last, day])
      continue
    }
    const size = Math.ceil(length / Math.ceil(length / MAX_SEGMENT_READINGS))
    for (let at = 0; at < length; at += size) pieces.push(sliced(day, at, at + size))
  }
  return pieces
}
