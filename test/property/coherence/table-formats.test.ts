import assert from 'node:assert/strict'
import { buffer } from 'node:stream/consumers'
import { parquetWriteBuffer } from 'hyparquet-writer'
import { DatedReader } from '../../../node/sensing/coherence/index.ts'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { fileOf } from '../../../node/extras/sensing/readings/export/file.ts'
import { united } from '../../../node/extras/sensing/readings/format/table.ts'
import { batchesOf, encodeName, pairBytes } from '../../../node/extras/sensing/readings/import/pairs.ts'
import { asText } from '../../../node/extras/sensing/readings/import/parquet.ts'
import { admitImport } from '../../../node/extras/sensing/readings/site/admit-import.ts'
import { inFull } from '../../helpers/in-full.ts'
import { SEED } from '../../helpers/seeds.ts'

const [START_MS, DAY_MS] = [Date.UTC(2025, 4, 1), 86_400_000]
const TEXT = { type: 'BYTE_ARRAY', converted_type: 'UTF8' }
const STAMP = { type: 'INT64', converted_type: 'TIMESTAMP_MILLIS' }
const iso = (ms: number): string => new Date(ms).toISOString()

// Each kind of column has its Parquet type, and a cell as Parquet stores it and, if that differs, as a text format does.
const TIMES = [
  [STAMP, (ms) => [BigInt(ms), iso(ms)]],
  [{ type: 'INT32', converted_type: 'DATE' }, (ms) => [ms / DAY_MS, iso(ms).slice(0, 10)]],
  [{ type: 'INT64' }, (ms) => [BigInt(ms), ms]],
  [TEXT, (ms) => [iso(ms).slice(0, 19).replace('T', ' ')]],
]
const VALUES = [
  [{ type: 'DOUBLE' }, (x) => [(x - 0.5) * 10 ** Math.floor(24 * x - 12)]],
  [{ type: 'INT32' }, (x) => [Math.floor(1e4 * x)]],
  [{ type: 'BOOLEAN' }, (x) => [x < 0.5]],
  [TEXT, (x) => [(9 * x).toFixed(3)]],
]
const UNUSED = [
  ...['#ff0000', '% full', 'a;b\t"c", d|e', 'line\n{"a": 1}\n'.repeat(15), '{a}', 'Küche \ufffd', null].map((text) => [
    TEXT,
    () => [text],
  ]),
  [TEXT, (row) => [row === 1 ? 'x'.repeat(70_000) : '']],
  [STAMP, () => [2n ** 63n - 1n, 'infinity']],
  [STAMP, (row) => [BigInt(1e12 + row), iso(1e12 + row)]],
  [{ type: 'BYTE_ARRAY' }, () => [Uint8Array.of(0, 255, 34, 10), 'AP8iCg==']],
  [{ type: 'BYTE_ARRAY', converted_type: 'JSON' }, (row) => [{ a: [row] }]],
  [{ type: 'FIXED_LEN_BYTE_ARRAY', type_length: 12, converted_type: 'INTERVAL' }, () => [new Uint8Array(12), 'P0D']],
]

function writeAll(columns) {
  const names = columns.map(({ name }) => name)
  const rows = columns[0].cells.map((_, row) => columns.map(({ cells }) => cells[row].at(-1)))
  const quote = (cell) => {
    const text = cell instanceof Object ? JSON.stringify(cell) : String(cell ?? '')
    return /[",\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
  }
  const rename = (index: string) => names.map((name) => (name === 'index' ? index : name))
  const stored = rename('__index_level_0__')
  return {
    csv: [rename(names[0] === 'index' ? '' : 'index'), ...rows].map((row) => row.map(quote).join()).join('\n'),
    ndjson: rows
      .map((row) => JSON.stringify(Object.fromEntries(row.map((cell, at) => [names[at], cell ?? undefined]))))
      .join('\n'),
    parquet: parquetWriteBuffer({
      statistics: false,
      schema: [
        { name: 'root', num_children: names.length },
        ...columns.map(({ type }, at) => ({ ...type, name: stored[at], repetition_type: 'OPTIONAL' })),
      ],
      columnData: columns.map(({ cells }, at) => ({ name: stored[at], data: cells.map(([cell]) => cell) })),
    }),
  }
}

async function* cut(file, size: number) {
  const bytes = Buffer.from(file)
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

async function read(file, options) {
  const rows: unknown[] = []
  const reader = new DatedReader(options, (time, ...rest) => rows.push([Math.round(1e3 * time), ...rest]))
  await Array.fromAsync(reader.read(asText(cut(file, 4096), () => undefined)))
  return rows
}

describe('a table as CSV, NDJSON and Parquet', () => {
  inFull.it('gives the same readings, whatever its other columns hold', async () => {
    const random = mulberry32(SEED)
    const pick = (list) => list[Math.floor(random() * list.length)]
    for (let round = 0; round < 60; round++) {
      const [length, lacking] = pick([
        [1, 0],
        [3, 1],
        [12, 5],
        [12, 0],
        [110, 105],
      ])
      const make = (name, [type, cell], input) => ({
        name,
        type,
        cells: Array.from({ length }, (_, row) => cell(input(row))),
      })
      const value = make(pick(['value', 'Wärme (°C)', '0']), pick(VALUES), random)
      for (let row = 0; row < lacking; row++) value.cells[row] = [null]
      const columns = [make(pick(['time', 'index']), pick(TIMES), (row) => START_MS + row * DAY_MS), value]
      for (const name of ['note', 'updated']) columns.splice(pick([0, 1, 2]), 0, make(name, pick(UNUSED), Number))
      if (value.type.type !== 'BOOLEAN') columns.push(make('ok', VALUES[2], random))
      const expected = value.cells
        .map(([cell], row) => [START_MS + row * DAY_MS, Number(cell), undefined])
        .slice(lacking)
      const options = lacking > 50 || random() < 0.3 ? { column: value.name } : {}
      const files = writeAll(columns)
      for (const [format, file] of Object.entries(files)) {
        const found = await read(file, options).catch(String)
        assert.deepEqual(
          found,
          expected,
          `seed ${SEED}, ${format}: ${String(found).slice(0, 200)} from\n${files.csv.slice(0, 300)}`,
        )
      }
    }
  })

  it('names the series of an export, and does not mix those of two sites', async () => {
    const names = ['', '@a=1', 'field=c,room=Küche "1" ', 'topic=a\\,b\\=c']
    const run = (series) => ({
      series,
      timesUs: Float64Array.of(1000 * START_MS),
      values: Float64Array.of(series.length),
    })
    for (const format of ['csv', 'ndjson', 'parquet']) {
      const restore = async (...sites) => {
        const runs = sites.map((some, at) => ({ name: String(at), runs: ReadableStream.from(some.map(run)) }))
        return read(await buffer(fileOf(runs, format, { hasSeries: true })), { takesSeries: true })
      }
      assert.deepEqual(
        await restore(names.slice(0, 3), names.slice(3)),
        names.map((name) => [START_MS, name.length, name]),
      )
      await assert.rejects(restore(names, names), /site changes/)
      await assert.rejects(restore(['a=1', 'hall']), /not the name of a series/)
      await assert.rejects(restore(['hall', 'attic']), /several series/)
    }
  })
})

describe('the body of an import that names its series', () => {
  async function take(names: string[], size: number, hasSeries = true) {
    const body = Buffer.concat(names.flatMap((name, at) => [encodeName(name), pairBytes([1, at])]))
    const tables = admitImport(batchesOf(cut(body, size), Date.now), '', { signal: 's', hasSeries }, { admitAll() {} })
    return Array.from(united(await Array.fromAsync(tables)), ([name, { values }]) => `${name} ${values}`)
  }

  it('may be cut anywhere, and must have valid names', async () => {
    for (const size of [1, 7, 16, 37, 999])
      assert.deepEqual(await take(['a=ü', 'b=2', 'a=ü'], size), ['a=ü 0,2', 'b=2 1'])
    for (const name of ['a', 'b=1,a=2', `a=${'x'.repeat(511)}`])
      await assert.rejects(take([name], 99), /name of a series/)
  })

  it('adds only one series to a plain signal', async () => {
    assert.deepEqual(await take(['a=1', 'a=1'], 9, false), [' 0,1'])
    await assert.rejects(take(['a=1', 'a=2'], 9, false), /several series/)
  })
})
