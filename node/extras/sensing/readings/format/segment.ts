/**
 * Reads a segment, which is a Parquet file with one page for each column of a row group (protocols/readings/spec.md).
 * A segment may come from a hostile peer, and a general reader allocates whatever a page header asks for. So the library
 * reads only the footer and the headers, and this file decodes the pages.
 */
import { parquetMetadata, type FileMetaData, type RowGroup } from 'hyparquet'
import { parquetHeader } from 'hyparquet/src/column.js'
import { concatBytes } from '../../../../../consensus/light/bytes.ts'
import { sha256 } from '../../../../../protocols/shared/sha256.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { isSeriesKey } from '../../../../../protocols/readings/series.ts'
import { areReadings, isOrdered, joined, sliced, type Columns } from './columns.ts'
import { parseDirectory, PLAIN, type IsWanted, type Table } from './table.ts'

export const MAX_SEGMENT_READINGS = 65_536
/** A file of this size is one raw block in UnixFS. */
export const MAX_SEGMENT_BYTES = 1_048_576
/** In the footer of a segment whose times come from GNSS or PTP. */
export const UTC_MARK = { key: 'kairos.times', value: 'utc' }
/** The limit of a segment of series, and the rows of each of its row groups but the last. */
export const MAX_SERIES_READINGS = 262_144
export const GROUP_ROWS = 16_384
/** Under this key, the footer of a segment of series has their directory. */
export const DIRECTORY_KEY = 'kairos.series'
/** Under this key, a segment that replaces a partly erased one has the secret of that one's salts, in hexadecimal. */
export const SECRET_KEY = 'kairos.secret'
const MAX_FOOTER_BYTES = 2048
const MAX_HEADER_BYTES = 128
const BLOCK_DELTAS = 128
const MINIBLOCKS = 4
const MAX_DELTA_BITS = 53

/** Unpacks zstd. It must not produce more than `length` bytes. */
export type Unzstd = (packed: Uint8Array, length: number) => Uint8Array

/** Decodes a segment of a plain signal. @throws {CodedError} E_READINGS_INVALID, also if the readings are not ordered */
export function decodeSegment(bytes: Uint8Array, unzstd: Unzstd): Columns {
  return decoding(() => {
    const { num_rows: rows, row_groups: groups, key_value_metadata: marks = [] } = footerOf(bytes, MAX_FOOTER_BYTES)
    const count = Number(rows)
    need(count >= 1 && count <= MAX_SEGMENT_READINGS && groups.length === 1, 'it has a wrong number of rows')
    const columns = checked(groupIn(bytes, groups[0]!, count, unzstd, false))
    const isUtc = marks.some(({ key, value }) => key === UTC_MARK.key && value === UTC_MARK.value)
    return isUtc ? { ...columns, hasExactTimes: true } : columns
  })
}

/** Decodes a segment of either kind, and of that only the row groups with wanted series. @throws as `decodeSegment` */
export function decodeTable(bytes: Uint8Array, unzstd: Unzstd, isWanted: IsWanted = () => true): Table {
  const footer = decoding(() => footerOf(bytes, MAX_SEGMENT_BYTES))
  const directory = footer.key_value_metadata?.find(({ key }) => key === DIRECTORY_KEY)?.value
  if (directory === undefined) return new Map(isWanted(PLAIN) ? [[PLAIN, decodeSegment(bytes, unzstd)]] : [])
  return decoding(() => {
    const [count, groups, table] = [Number(footer.num_rows), footer.row_groups, new Map<string, Columns>()]
    const isInRange = count >= 1 && count <= MAX_SERIES_READINGS
    need(isInRange && groups.length === Math.ceil(count / GROUP_ROWS), 'it has a wrong number of rows')
    const decoded: Columns[] = []
    const group = (k: number): Columns =>
      (decoded[k] ??= groupIn(bytes, groups[k]!, Math.min(GROUP_ROWS, count - k * GROUP_ROWS), unzstd, true))
    let [end, last] = [0, PLAIN]
    for (const [series, length] of parseDirectory(directory, count)) {
      need(series > last, 'its series are out of order')
      const from = end
      ;[end, last] = [end + length, series]
      if (!isWanted(series)) continue
      need(isSeriesKey(series), 'the name of a series is not valid')
      const pieces = []
      for (let k = Math.floor(from / GROUP_ROWS); k * GROUP_ROWS < end; k++)
        pieces.push(sliced(group(k), Math.max(0, from - k * GROUP_ROWS), end - k * GROUP_ROWS))
      table.set(series, checked(joined(pieces)))
    }
    return table
  })
}

/** Returns the text that the salts of a segment of series are made from. */
export function secretOf(bytes: Uint8Array): string {
  const { key_value_metadata: marks } = decoding(() => footerOf(bytes, MAX_SEGMENT_BYTES))
  return (
    marks?.find(({ key }) => key === SECRET_KEY)?.value?.slice(0, 64) ??
    hexOf(sha256(concatBytes(Uint8Array.of(0), bytes)))
  )
}

function hexOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

function decoding<T>(decode: () => T): T {
  try {
    return decode()
  } catch (cause) {
    throw new CodedError('E_READINGS_INVALID', `a segment of readings is not valid: ${messageOf(cause)}`, { cause })
  }
}

function checked(columns: Columns): Columns {
  need(areReadings(columns) && isOrdered(columns), 'its readings are out of range or out of order')
  return columns
}

function footerOf(bytes: Uint8Array, maxBytes: number): FileMetaData {
  need(bytes.length <= MAX_SEGMENT_BYTES, 'it is too large')
  const footerBytes = viewOf(bytes).getUint32(bytes.length - 8, true)
  need(footerBytes <= maxBytes, 'its footer is too large')
  return parquetMetadata(new Uint8Array(bytes.subarray(-8 - footerBytes)).buffer)
}

/** The column `series` is for other programs. This one reads the directory instead. */
function groupIn(bytes: Uint8Array, group: RowGroup, count: number, unzstd: Unzstd, hasSeries: boolean): Columns {
  const chunks = group.columns.map((column) => column.meta_data!)
  const layout = chunks.map(({ path_in_schema: path, type, codec }) => `${path.join('.')} ${type} ${codec}`).join()
  need(
    layout === `time INT64 ZSTD,value DOUBLE ZSTD${hasSeries ? ',series BYTE_ARRAY ZSTD' : ''}`,
    'it has other columns',
  )
  const [times, values] = chunks
    .slice(0, 2)
    .map((chunk) => pageAt(bytes, Number(chunk.data_page_offset), count, unzstd))
  return { timesUs: timesIn(times!, count), values: valuesIn(values!, count) }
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

/** Doubles hold all differences of times exactly. Bytes past the end give NaN. */
function timesIn({ encoding, data }: Page, count: number): Float64Array {
  let at = 0
  function varint(firstScale: number): number {
    let value = 0
    for (let scale = firstScale; scale < 2 ** 56; scale *= 128) {
      value += Math.floor((data[at]! % 128) * scale)
      if (data[at++]! < 128) return value
    }
    return NaN
  }
  // The lowest bit of the zigzag form is the sign. A time goes back where the next series begins.
  const zigzag = (): number => (data[at]! % 2 === 0 ? varint(0.5) : -varint(0.5) - 1)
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
