import assert from 'node:assert/strict'
import { buffer } from 'node:stream/consumers'
import { parquetWriteBuffer } from 'hyparquet-writer'
import { DatedReader } from '../../../../node/sensing/coherence/index.ts'
import { fileOf } from '../../../../node/sensing/readings/export/file.ts'
import { asText } from '../../../../node/sensing/readings/import/parquet.ts'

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

  it('refuses a file that is cut off, and passes on a table whose header begins like Parquet', async () => {
    await assert.rejects(imported((await exported()).subarray(0, -9)), /Parquet file cannot be read/)
    assert.deepEqual(await imported(Buffer.from('PAR1,time\n5,2025-07-01T12:00Z\n')), [[NOON_US, 5]])
  })
})
