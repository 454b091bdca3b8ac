// Turns Parquet into CSV, so that every format is imported with the same flags and the same checks.
import { brotliDecompressSync, gunzipSync, zstdDecompressSync } from 'node:zlib'
import type { FileMetaData, SchemaElement } from 'hyparquet'
import { CodedError, messageOf, orUndefined } from '../../../../../protocols/shared/errors.ts'

const MAGIC = 'PAR1'
/** The footer comes last, so the whole file is held in memory. */
const MAX_FILE_BYTES = 2 ** 30
const MAX_GROUP_ROWS = 2 ** 24
const MAX_PAGE_BYTES = 2 ** 28
const LINES_AT_ONCE = 1024
/** No number, time or name is longer, so the rest of a text is left out. */
const MAX_CELL_CHARS = 1024
const MAX_DATE_US = 8.64e18
const PERIOD_S: Readonly<Record<string, number>> = { D: 86_400, h: 3600, H: 3600, min: 60, T: 60, s: 1, S: 1 }
const TICKS_PER_S = { MILLIS: 1e3, MICROS: 1e6, NANOS: 1e9 }

const unpacking =
  (unpack: (page: Uint8Array, limits: { maxOutputLength: number }) => Uint8Array) =>
  (page: Uint8Array, length: number) =>
    unpack(page, { maxOutputLength: Math.min(Math.max(1, length), MAX_PAGE_BYTES) })
const compressors = {
  GZIP: unpacking(gunzipSync),
  ZSTD: unpacking(zstdDecompressSync),
  BROTLI: unpacking(brotliDecompressSync),
}
/** The library's dates have only milliseconds. */
const parsers = {
  timestampFromMilliseconds: (ms: bigint) => ({ us: 1000 * Number(ms) }),
  timestampFromMicroseconds: (us: bigint) => ({ us: Number(us) }),
  timestampFromNanoseconds: (ns: bigint) => ({ us: Number((ns + 500n) / 1000n) }),
  dateFromDays: (days: number) => ({ us: days * 86_400_000_000 }),
  jsonFromBytes: (bytes: Uint8Array) => bytes,
  geometryFromBytes: () => 'geometry',
  geographyFromBytes: () => 'geography',
}

/** Passes on any file that is not Parquet. */
export async function* asText(
  file: AsyncIterable<Uint8Array>,
  onParquet: () => void,
  column?: string,
): AsyncGenerator<Uint8Array> {
  let [held, length, isParquet] = [[] as Uint8Array[], 0, undefined as boolean | undefined]
  for await (const chunk of file) {
    if (isParquet === false) yield chunk
    else held.push(new Uint8Array(chunk))
    length += chunk.length
    // A header of CSV could begin with the same letters, but no control character follows them there.
    if (isParquet === undefined && length > MAGIC.length) {
      const head = Buffer.concat(held, MAGIC.length + 1)
      isParquet =
        head.toString('latin1', 0, MAGIC.length) === MAGIC && head[MAGIC.length]! > 13 && head[MAGIC.length]! < 32
      if (!isParquet) yield* held.splice(0)
    }
    if (isParquet === true && length > MAX_FILE_BYTES) throw unreadable('it is larger than 1 GiB')
  }
  if (isParquet !== true) return yield* held
  onParquet()
  const bytes = new Uint8Array(length)
  held.reduce((at, chunk) => (bytes.set(chunk, at), at + chunk.length), 0)
  held = []
  try {
    for await (const text of linesOf(bytes.buffer, column)) yield Buffer.from(text)
  } catch (cause) {
    throw unreadable(messageOf(cause))
  }
}

async function* linesOf(file: ArrayBuffer, column = ''): AsyncGenerator<string> {
  const { parquetMetadata, parquetReadObjects, parquetSchema } = await import('hyparquet')
  const metadata = parquetMetadata(file)
  const flat = parquetSchema(metadata).children.filter(({ children }) => children.length === 0)
  const elements = flat.map(({ element }) => element)
  // The library refuses these types, so they are read as bytes.
  for (const element of elements)
    if (['BSON', 'INTERVAL'].includes(element.converted_type ?? '')) delete element.converted_type
  // The library would round decimals, so it is made to read them as the integers that they are stored as.
  const decimals = new Set(elements.filter(({ converted_type: type }) => type === 'DECIMAL'))
  for (const element of decimals) delete element.converted_type
  const pandas = findPandasTypes(metadata)
  // A duration that was asked for as the value is read as its number.
  pandas.delete(column)
  const columns = elements.map(({ name }) => name)
  yield `${columns.map(quoted).join()}\n`
  let rowStart = 0
  for (const { num_rows: count } of metadata.row_groups) {
    if (count > MAX_GROUP_ROWS) throw new RangeError(`a row group has more than ${MAX_GROUP_ROWS} rows`)
    const rowEnd = rowStart + Number(count)
    const rows = await parquetReadObjects({
      file,
      metadata,
      columns,
      rowStart,
      rowEnd,
      compressors,
      parsers,
      utf8: false,
    })
    if (rows.length !== Number(count)) throw new RangeError('a row group lacks rows')
    const lineOf = (row: Record<string, unknown>): string =>
      `${elements.map((one) => formatPandas(row[one.name], pandas.get(one.name)) ?? cellOf(row[one.name], one, decimals)).join()}\n`
    for (let at = 0; at < rows.length; at += LINES_AT_ONCE)
      yield rows
        .slice(at, at + LINES_AT_ONCE)
        .map(lineOf)
        .join('')
    rowStart = rowEnd
  }
}

/** pandas stores periods and durations as integers, and names their types only in its own metadata. */
function findPandasTypes({ key_value_metadata: pairs }: FileMetaData): Map<string, string> {
  const text = pairs?.find(({ key }) => key === 'pandas')?.value ?? ''
  const list = (): { field_name: string; numpy_type: string }[] => JSON.parse(text).columns
  const types = orUndefined(() => list().map((one) => [one.field_name, one.numpy_type] as const))
  return new Map(types?.filter(([, type]) => /^(?:period|timedelta64)\[/.test(type)))
}

function formatPandas(value: unknown, type: string | undefined): string | undefined {
  if (type === undefined || typeof value !== 'bigint') return undefined
  const [count, unit] = [Number(value), /^period\[(.+)\]$/.exec(type)?.[1] ?? '']
  const ms = unit === 'M' ? Date.UTC(1970, count) : 1000 * count * (PERIOD_S[unit] ?? NaN)
  return Number.isNaN(ms) ? quoted(`${value} ${type}`) : formatTime(1000 * ms)
}

function cellOf(value: unknown, element: SchemaElement, decimals: ReadonlySet<SchemaElement>): string {
  const { converted_type: converted, logical_type: logical } = element
  if (value === undefined) throw new RangeError('a column lacks rows')
  if (typeof value === 'string') return quoted(value)
  if (value !== null && decimals.has(element)) return decimalOf(value as Unscaled, element.scale ?? 0)
  if (value instanceof Uint8Array)
    return element.type === 'BYTE_ARRAY' ? quoted(Buffer.from(value).toString()) : 'bytes'
  const unit = logical?.type === 'TIME' ? logical.unit : converted?.match(/^TIME_(.+)/)?.[1]
  if (value !== null && unit !== undefined)
    return formatTime(Math.round((1e6 / TICKS_PER_S[unit as keyof typeof TICKS_PER_S]) * Number(value))).slice(11)
  if (typeof value === 'bigint' || typeof value === 'boolean') return String(value)
  if (typeof value === 'number') {
    if (Number.isNaN(value)) return ''
    return Object.is(value, -0) ? '-0' : String(value)
  }
  if (typeof value !== 'object' || value === null || !('us' in value)) return ''
  const time = formatTime(Number(value.us))
  if (converted === 'DATE') return time.split('T')[0]!
  return logical?.type === 'TIMESTAMP' && !logical.isAdjustedToUTC ? time : `${time}Z`
}

/** Databases write the largest number for a time that never comes. */
function formatTime(us: number): string {
  if (Math.abs(us) > MAX_DATE_US) return 'infinity'
  const seconds = Math.floor(us / 1e6)
  return new Date(1000 * seconds).toISOString().slice(0, -4) + String(us - 1e6 * seconds).padStart(6, '0')
}

/** Bytes are a big-endian integer in two's complement. */
type Unscaled = number | bigint | Uint8Array

function decimalOf(stored: Unscaled, scale: number): string {
  const unscaled =
    stored instanceof Uint8Array ? BigInt.asIntN(8 * stored.length, BigInt(`0x0${stored.toHex()}`)) : BigInt(stored)
  if (scale <= 0) return String(unscaled)
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

function quoted(text: string): string {
  return `"${text
    .slice(0, MAX_CELL_CHARS)
    .replaceAll('"', '""')
    .replaceAll(/\p{Cc}/gu, ' ')}"`
}

function unreadable(why: string): CodedError {
  return new CodedError('E_INVALID_INPUT', `the Parquet file cannot be read: ${why.slice(0, 200)}`, {
    hint: 'give a whole file that is packed with snappy, zstd, gzip or brotli, or save it as CSV',
  })
}
