import assert from 'node:assert/strict'
import { buffer } from 'node:stream/consumers'
import { parquetWriteBuffer } from 'hyparquet-writer'
import { DatedReader } from '../../../../../node/sensing/coherence/index.ts'
import { fileOf } from '../../../../../node/extras/sensing/readings/export/file.ts'
import { asText } from '../../../../../node/extras/sensing/readings/import/parquet.ts'

const NOON_US = 1000 * Date.parse('2025-07-01T12:00Z')

async function imported(file: Uint8Array, options = {}) {
  const pairs: number[][] = []
  const reader = new DatedReader(options, (time, value) => pairs.push([Math.round(1e6 * time), value]))
  const chunks = [file.subarray(0, 2), file.subarray(2)]
  await Array.fromAsync(reader.read(asText(ReadableStream.from(chunks), () => undefined)))
  return pairs
}

describe('an import of Parquet', () => {
  const pairs = [Math.PI, -0, 1e-300, 1234.567].map((value, at) => [NOON_US + 1_000_001 * at, value])
  const columns = {
    timesUs: Float64Array.from(pairs, ([time]) => time),
    values: Float64Array.from(pairs, ([, value]) => value),
  }
  const exported = () => buffer(fileOf([{ name: 'a,"b"', runs: ReadableStream.from([columns]) }], 'parquet'))

  it('reads an export back bit for bit', async () => {
    assert.deepEqual(await imported(await exported()), pairs)
  })

  it('never mixes the series of an export', async () => {
    const runs = ReadableStream.from(['room=a', 'room=b'].map((series) => ({ ...columns, series })))
    const file = await buffer(fileOf([{ name: 'a', runs }], 'parquet', { hasSeries: true }))
    await assert.rejects(imported(file), /several series/)
    assert.deepEqual(await imported(file, { where: ['series=room=b'] }), pairs)
  })

  it('takes local times in nanoseconds, and skips missing values', async () => {
    const logical_type = { type: 'TIMESTAMP', isAdjustedToUTC: false, unit: 'NANOS' }
    const file = parquetWriteBuffer({
      schema: [
        { name: 'root', num_children: 2 },
        { name: 'time', type: 'INT64', logical_type, repetition_type: 'REQUIRED' },
        { name: 'heat', type: 'DOUBLE', repetition_type: 'OPTIONAL' },
      ],
      columnData: [
        { name: 'time', data: pairs.map(([time]) => 1000n * BigInt(time)) },
        { name: 'heat', data: [20.5, null, NaN, 21] },
      ],
    })
    const expected = [
      [pairs[0][0] - 7.2e9, 20.5],
      [pairs[3][0] - 7.2e9, 21],
    ]
    assert.deepEqual(await imported(new Uint8Array(file), { zone: 'Europe/Berlin' }), expected)
  })

  it('takes a period of pandas for a time, and a duration for no reading', async () => {
    const types = { __index_level_0__: 'period[M]', pause: 'timedelta64[ns]', heat: 'int64' }
    const described = Object.entries(types).map(([field_name, numpy_type]) => ({ field_name, numpy_type }))
    const file = parquetWriteBuffer({
      columnData: Object.keys(types).map((name) => ({ name, data: [666n] })),
      kvMetadata: [{ key: 'pandas', value: JSON.stringify({ columns: described }) }],
    })
    assert.deepEqual(await imported(new Uint8Array(file)), [[1000 * Date.parse('2025-07-01'), 666]])
  })

  it('keeps integers and decimals exactly, or refuses them', async () => {
    async function valueOf(column, value) {
      const schema = [
        { name: 'root', num_children: 2 },
        { name: 'time', type: 'INT64', repetition_type: 'REQUIRED' },
        { name: 'count', repetition_type: 'REQUIRED', ...column },
      ]
      const columnData = [
        { name: 'time', data: [1000n * BigInt(NOON_US) + 1n] },
        { name: 'count', data: [value] },
      ]
      return (await imported(new Uint8Array(parquetWriteBuffer({ schema, columnData }))))[0][1]
    }
    const decimal = { type: 'FIXED_LEN_BYTE_ARRAY', type_length: 16, converted_type: 'DECIMAL', precision: 38 }
    assert.equal(await valueOf({ type: 'INT64' }, 2n ** 60n), 2 ** 60)
    assert.equal(await valueOf({ type: 'DOUBLE' }, 2 ** 60), 2 ** 60)
    assert.equal(await valueOf({ ...decimal, scale: 3 }, -57n), -0.057)
    for (const value of [2n ** 53n + 1n, -(2n ** 53n) - 1n])
      for (const column of [{ type: 'INT64' }, { ...decimal, scale: 0 }])
        await assert.rejects(valueOf(column, value), /more digits than a reading can hold/)
    for (const text of ['time,n\n2025-07-01,9007199254740993\n', '{"time":"2025-07-01","n":9007199254740993}\n'])
      await assert.rejects(imported(Buffer.from(text)), /more digits than a reading can hold/)
  })

  it('refuses a file that is cut off, and passes on a table whose header begins like Parquet', async () => {
    await assert.rejects(imported((await exported()).subarray(0, -9)), /Parquet file cannot be read/)
    assert.deepEqual(await imported(Buffer.from('PAR1,time\n5,2025-07-01T12:00Z\n')), [[NOON_US, 5]])
  })
})
