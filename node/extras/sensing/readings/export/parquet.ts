import { zstdCompressSync } from 'node:zlib'
import { ByteWriter, ParquetWriter, type SchemaElement } from 'hyparquet-writer'
import type { Rows } from './rows.ts'

/** The rows of one row group, which is all that an export holds in memory. */
const GROUP_ROWS = 131_072

type Label = 'site' | 'series'

function schemaOf(labels: readonly Label[], names: readonly string[]): SchemaElement[] {
  const logical_type = { type: 'TIMESTAMP', isAdjustedToUTC: true, unit: 'MICROS' } as const
  const columns: SchemaElement[] = [
    { name: 'time', type: 'INT64', converted_type: 'TIMESTAMP_MICROS', logical_type },
    ...labels.map((name): SchemaElement => ({ name, type: 'BYTE_ARRAY', converted_type: 'UTF8' })),
    ...names.map((name): SchemaElement => ({ name, type: name === 'count' ? 'INT64' : 'DOUBLE' })),
  ]
  return [
    { name: 'readings', num_children: columns.length },
    ...columns.map((column): SchemaElement => ({ ...column, repetition_type: 'REQUIRED' })),
  ]
}

export async function* parquetOf(
  names: readonly string[],
  source: AsyncIterable<Rows>,
  hasSeries: boolean,
): AsyncGenerator<Uint8Array> {
  const labels: Label[] = hasSeries ? ['site', 'series'] : ['site']
  const bytes = new ByteWriter()
  const compressors = { ZSTD: (page: Uint8Array) => zstdCompressSync(page) }
  const file = new ParquetWriter({ writer: bytes, schema: schemaOf(labels, names), codec: 'ZSTD', compressors })
  let group: Rows[] = []
  let length = 0
  async function written(isLast: boolean): Promise<Uint8Array> {
    if (length > 0) await file.write({ columnData: columnsOf(labels, names, group, length), rowGroupSize: length })
    if (isLast) await file.finish()
    ;[group, length] = [[], 0]
    const chunk = bytes.getBytes().slice()
    // The library's own file writer empties its buffer in the same way.
    bytes.index = 0
    return chunk
  }
  for await (const rows of source) {
    group.push(rows)
    length += rows.timesUs.length
    if (length >= GROUP_ROWS) yield await written(false)
  }
  yield await written(true)
}

function columnsOf(labels: readonly Label[], names: readonly string[], group: readonly Rows[], length: number) {
  function joined(of: (rows: Rows) => Float64Array): Float64Array {
    const all = new Float64Array(length)
    group.reduce((at, rows) => (all.set(of(rows), at), at + rows.timesUs.length), 0)
    return all
  }
  const whole = (values: Float64Array): BigInt64Array => BigInt64Array.from(values, BigInt)
  return [
    { name: 'time', data: whole(joined(({ timesUs }) => timesUs)), encoding: 'DELTA_BINARY_PACKED' as const },
    ...labels.map((name) => ({ name, data: group.flatMap((rows) => Array.from(rows.timesUs, () => rows[name])) })),
    // A dictionary would take 0 and -0 for the same value.
    ...names.map((name, k) => {
      const values = joined(({ columns }) => columns[k]!)
      return { name, data: name === 'count' ? whole(values) : values, encoding: 'PLAIN' as const }
    }),
  ]
}
