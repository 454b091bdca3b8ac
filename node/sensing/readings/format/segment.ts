/**
 * Reads a segment, which is a Parquet file with one page for each of its two columns (protocols/readings/spec.md).
 * A segment may come from a hostile peer, and a general reader allocates whatever a page header asks for. So the library
 * reads only the footer and the headers, and this file decodes the pages.
 */
import { parquetHeader } from 'hyparquet/src/column.js'
import { parquetMetadata } from 'hyparquet/src/metadata.js'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { areReadings, isOrdered, type Columns } from './columns.ts'

export const MAX_SEGMENT_READINGS = 65_536
/** A file of this size is one raw block in UnixFS. */
export const MAX_SEGMENT_BYTES = 1_048_576
/** In the footer of a segment whose times come from GNSS or PTP. */
export const UTC_MARK = { key: 'kairos.times', value: 'utc' }
const MAX_FOOTER_BYTES = 2048
const MAX_HEADER_BYTES = 128
const BLOCK_DELTAS = 128
const MINIBLOCKS = 4
const MAX_DELTA_BITS = 53

/** Unpacks zstd. It must not produce more than `length` bytes. */
export type Unzstd = (packed: Uint8Array, length: number) => Uint8Array

/** @throws {CodedError} E_READINGS_INVALID, also if the readings are not ordered */
export function decodeSegment(bytes: Uint8Array, unzstd: Unzstd): Columns {
  try {
    need(bytes.length <= MAX_SEGMENT_BYTES, 'it is too large')
    const footerBytes = viewOf(bytes).getUint32(bytes.length - 8, true)
    need(footerBytes <= MAX_FOOTER_BYTES, 'its footer is too large')
    const {
      num_rows: rows,
      row_groups: groups,
      key_value_metadata: marks = [],
    } = parquetMetadata(new Uint8Array(bytes.subarray(-8 - footerBytes)).buffer)
    const count = Number(rows)
    need(count >= 1 && count <= MAX_SEGMENT_READINGS && groups.length === 1, 'it has a wrong number of rows')
    const chunks = groups[0]!.columns.map((column) => column.meta_data!)
    const layout = chunks.map(({ path_in_schema: path, type, codec }) => `${path.join('.')} ${type} ${codec}`).join()
    need(layout === 'time INT64 ZSTD,value DOUBLE ZSTD', 'it has other columns')
    const [times, values] = chunks.map((chunk) => pageAt(bytes, Number(chunk.data_page_offset), count, unzstd))
    const columns = { timesUs: timesIn(times!, count), values: valuesIn(values!, count) }
    need(areReadings(columns) && isOrdered(columns), 'its readings are out of range or out of order')
    const isUtc = marks.some(({ key, value }) => key === UTC_MARK.key && value === UTC_MARK.value)
    return isUtc ? { ...columns, hasExactTimes: true } : columns
  } catch (cause) {
    throw new CodedError('E_READINGS_INVALID', `a segment of readings is not valid: ${messageOf(cause)}`, { cause })
  }
}

interface Page {
  encoding: string
  data: Uint8Array
}

function pageAt(bytes: Uint8Array, offset: number, count: number, unzstd: Unzstd): Page {
  const reader = { view: viewOf(new Uint8Array(bytes.subarray(offset, offset + MAX_HEADER_BYTES))), offset: 0 }
  const { data_page_header_v2: page, uncompressed_page_size: length, compressed_page_size } = parquetHeader(reader)
  need(page?.num_values === count && length <= 9 * count + 512, 'a page has a wrong size')
  const packed = bytes.subarray(offset + reader.offset, offset + reader.offset + compressed_page_size)
  const data = page.is_compressed === false ? packed : unzstd(packed, length)
  need(data.length === length, 'a page has a wrong size')
  return { encoding: page.encoding, data }
}

function valuesIn({ encoding, data }: Page, count: number): Float64Array {
  need(data.length === 8 * count, 'the values have a wrong size')
  if (encoding === 'PLAIN') return new Float64Array(new Uint8Array(data).buffer)
  need(encoding === 'BYTE_STREAM_SPLIT', 'the values have another encoding')
  const whole = new Uint8Array(data.length)
  for (let byte = 0; byte < 8; byte++)
    for (let at = 0; at < count; at++) whole[8 * at + byte] = data[byte * count + at]!
  return new Float64Array(whole.buffer)
}

/** Ordered times have no negative differences, and doubles hold all of them exactly. Bytes past the end give NaN. */
function timesIn({ encoding, data }: Page, count: number): Float64Array {
  let at = 0
  function varint(firstScale: number): number {
    need(firstScale === 1 || data[at]! % 2 === 0, 'a time is negative or out of order')
    let value = 0
    for (let scale = firstScale; scale < 2 ** 56; scale *= 128) {
      value += (data[at]! % 128) * scale
      if (data[at++]! < 128) return value
    }
    return NaN
  }
  // The zigzag form of a number that is not negative is twice that number.
  const zigzag = (): number => varint(0.5)
  const isUsual = varint(1) === BLOCK_DELTAS && varint(1) === MINIBLOCKS && varint(1) === count
  need(encoding === 'DELTA_BINARY_PACKED' && isUsual, 'the times have another encoding')
  const times = new Float64Array(count).fill(zigzag(), 0, 1)
  for (let next = 1; next < count;) {
    const least = zigzag()
    const widths = data.subarray(at, (at += MINIBLOCKS))
    need(widths.length === MINIBLOCKS && Math.max(...widths) <= MAX_DELTA_BITS, 'the times are cut off or too wide')
    for (const width of widths) {
      for (let k = 0; k < BLOCK_DELTAS / MINIBLOCKS && next < count; k++, next++)
        times[next] = times[next - 1]! + least + bitsAt(data, 8 * at + k * width, width)
      at += (width * BLOCK_DELTAS) / MINIBLOCKS / 8
    }
  }
  return times
}

function bitsAt(data: Uint8Array, from: number, width: number): number {
  let [value, scale] = [0, 1]
  for (let bit = from; bit < from + width;) {
    const taken = Math.min(8 - (bit & 7), from + width - bit)
    const byte = data[bit >>> 3]
    if (byte === undefined) return NaN
    value += ((byte >>> (bit & 7)) & ((1 << taken) - 1)) * scale
    scale *= 1 << taken
    bit += taken
  }
  return value
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

function need(condition: boolean, problem: string): asserts condition {
  if (!condition) throw new RangeError(problem)
}
