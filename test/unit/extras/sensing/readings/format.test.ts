import assert from 'node:assert/strict'
import { zstdDecompressSync } from 'node:zlib'
import * as fc from 'fast-check'
import { parquetReadObjects } from 'hyparquet'
import { DAY_US, joined, ordered, without } from '../../../../../node/extras/sensing/readings/format/columns.ts'
import { merged } from '../../../../../node/extras/sensing/readings/format/merge.ts'
import { MAX_SEGMENT_BYTES } from '../../../../../node/extras/sensing/readings/format/segment.ts'
import {
  entriesIn,
  entryOfSegment,
  extended,
  indexCodec,
} from '../../../../../node/extras/sensing/readings/format/tree.ts'
import { cutIntoSegments, readSegment, writeSegment } from '../../../../../node/extras/sensing/readings/segments.ts'
import { LAST_US } from '../../../../../protocols/readings/limits.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { rounds } from '../../../../helpers/seeds.ts'

const START_US = Date.UTC(2026, 0, 1) * 1000
const ALL = { fromUs: 0, toUs: Infinity }
const RUNS = { seed: 7, numRuns: rounds(60) }
const columnsOf = (pairs) => ({
  timesUs: Float64Array.from(pairs, ([time]) => time),
  values: Float64Array.from(pairs, ([, value]) => value),
})
const series = (length, stepUs, valueOf = Math.sin, fromUs = START_US) =>
  columnsOf(Array.from({ length }, (_, k) => [fromUs + k * stepUs, valueOf(k)]))

describe('the format of readings', () => {
  inFull.it('returns every reading bit for bit, as another reader does', async () => {
    const value = fc.oneof(fc.double({ min: -1e100, max: 1e100, noNaN: true }), fc.constantFrom(0, -0))
    const pairs = fc.array(fc.tuple(fc.integer({ min: 0, max: 2 ** 41 }), value), { minLength: 1, size: 'large' })
    const property = fc.property(fc.constantFrom(0, START_US, LAST_US - 2 ** 41), pairs, async (from, given) => {
      const columns = ordered(columnsOf(given.map(([time, one]) => [from + time, one])))
      const bytes = writeSegment(columns, 'heat/site')
      assert.deepEqual(readSegment(bytes), columns)
      const rows = await parquetReadObjects({
        file: bytes.buffer,
        compressors: { ZSTD: (packed) => new Uint8Array(zstdDecompressSync(packed)) },
        parsers: { timestampFromMicroseconds: Number },
      })
      assert.deepEqual(columnsOf(rows.map((row) => [row.time, row.value])), columns)
    })
    await fc.assert(property, RUNS)
  })

  inFull.it('fits the least packable segment into one block', () => {
    const noise = series(65_536, 1, (k) => Math.sin(k) * 10 ** (k % 99))
    noise.timesUs.forEach((_, k) => (noise.timesUs[k] = START_US + Math.floor((k + Math.abs(Math.sin(k * k))) * 1.3e6)))
    const bytes = writeSegment(noise, 'heat/site')
    assert.ok(bytes.length < MAX_SEGMENT_BYTES)
    assert.deepEqual(readSegment(bytes), noise)
  })

  inFull.it('refuses a damaged or unordered segment with its own error', () => {
    const bytes = writeSegment(series(300, 999_983), 'heat/site')
    for (let at = 0; at < bytes.length; at += at < 200 || at > bytes.length - 300 ? 1 : 50) {
      assert.throws(() => readSegment(bytes.subarray(0, at)), { code: 'E_READINGS_INVALID' })
      try {
        assert.equal(readSegment(bytes.with(at, 0xff)).values.length, 300)
      } catch (error) {
        assert.equal(error.code, 'E_READINGS_INVALID')
      }
    }
    for (const wrong of [series(3, -1), series(3, 0, () => 1), series(3, 1, () => NaN)])
      assert.throws(() => readSegment(writeSegment(wrong, '')), { code: 'E_READINGS_INVALID' })
  })

  it('keeps one of equal readings, and both of two values at one time', () => {
    const given = columnsOf([
      [2, 1],
      [1, 0],
      [2, 1],
      [1, -0],
      [2, 0.5],
    ])
    assert.deepEqual(
      ordered(given),
      columnsOf([
        [1, -0],
        [1, 0],
        [2, 0.5],
        [2, 1],
      ]),
    )
    assert.deepEqual(
      without(
        ordered(given),
        columnsOf([
          [1, 0],
          [2, 1],
          [3, 1],
        ]),
      ),
      columnsOf([
        [1, -0],
        [2, 0.5],
      ]),
    )
  })

  it('cuts sparse readings by month and dense ones by day', () => {
    const lengths = (columns) => cutIntoSegments(columns).map(({ values }) => values.length)
    assert.deepEqual(lengths(series(24 * 60, 3_600_000_000)), [744, 672, 24])
    assert.deepEqual(lengths(series(100_000, 1_000_000)), [43_200, 43_200, 13_600])
  })

  it('joins no days whose hourly sums that would lose', () => {
    const lengths = (columns) => cutIntoSegments(columns).map(({ values }) => values.length)
    assert.deepEqual(lengths(series(48, 3_600_000_000)), [24, 24])
    assert.deepEqual(lengths(series(10, DAY_US)), [10])
    assert.deepEqual(new Set(lengths(series(96 * 40, 900_000_000))), new Set([96]))
  })

  it('merges runs that overlap', async () => {
    const runs = [series(5, 4), series(9, 2, (k) => Math.sin(k / 2)), series(3, 1, Math.cos, START_US + 100)]
    const chunks = merged(runs.map((run) => ({ firstUs: run.timesUs[0], load: () => run })).toReversed(), ALL)
    assert.deepEqual(joined(await Array.fromAsync(chunks)), joined(runs.slice(1)))
  })

  inFull.it('writes no more for a segment in the second year, or late in a crowded day', async () => {
    const stored = new Map()
    const get = async (cid) => stored.get(cid)
    let [years, most] = [[], 0]
    const days = [...Array.from({ length: 240 }, (_, k) => 3 * k), ...Array(600).fill(100)]
    for (let at = 0; at < days.length; at += 8) {
      const segments = days.slice(at, at + 8).map((day, k) => {
        const columns = series(2, 1, () => 1, START_US + day * DAY_US + 2 * (at + k))
        return entryOfSegment(Buffer.from(`${at + k}`), columns, { expiresMs: 1, isImported: false, isRepeat: false })
      })
      const { entries, blocks, replaced } = await extended(years, segments, get)
      for (const cid of replaced.keys()) assert.ok(stored.delete(cid))
      for (const [cid, bytes] of blocks) stored.set(cid, indexCodec.decode(bytes).entries)
      most = Math.max(most, Buffer.concat([...blocks.values()]).length)
      years = entries
    }
    assert.ok(most < 50_000, `${most} bytes`)
    assert.deepEqual(
      years.map(({ key, count }) => [key, count]),
      [
        ['2026', 1444],
        ['2027', 236],
      ],
    )
    assert.equal((await Array.fromAsync(entriesIn(years, ALL, get))).length, days.length)
    const day = { fromUs: START_US + 100 * DAY_US, toUs: START_US + 101 * DAY_US }
    assert.equal((await Array.fromAsync(entriesIn(years, day, get))).length, 600)
  })
})
