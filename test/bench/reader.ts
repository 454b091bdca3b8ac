import { performance } from 'node:perf_hooks'
import { inferSchema, initParser } from 'udsv'
import { lineBytes } from '../../node/sensing/inputs/ingest/lines.ts'
import { TableReader } from '../../node/sensing/inputs/ingest/table.ts'
import type { Figure } from './figure.ts'

const ROWS = 200_000
const CHUNK = 65_536
const ROUNDS = 9

/** Recordings of a column of times and so many of values, of which the last is read. */
const WIDTHS = [1, 10]

type Read = (bytes: Uint8Array, columns: number) => Promise<number>

/** The reader of recordings beside uDSV, the fastest CSV parser of npm: from bytes to the numbers of two columns. */
export async function benchReader(): Promise<Figure[]> {
  const figures: Figure[] = []
  for (const columns of WIDTHS) {
    const name = `recording of ${columns + 1} columns, bytes to the numbers of two`
    const [own, udsv] = await fastest(recording(columns), columns, [readOwn, readUdsv])
    const baseline = `uDSV: ${name}`
    figures.push({ name, value: own!, unit: 'MB/s', baseline }, { name: baseline, value: udsv!, unit: 'MB/s' })
  }
  return figures
}

function recording(columns: number): Uint8Array {
  const names = Array.from({ length: columns }, (_, c) => `v${c + 1}`)
  const rows = Array.from({ length: ROWS }, (_, k) => {
    return [1_700_000_000 + k, ...names.map((__, c) => (20 + Math.sin(k + c)).toFixed(2))].join(',')
  })
  return Buffer.from(`${['time', ...names].join(',')}\n${rows.join('\n')}\n`)
}

/** MB/s of each in its best round; in turns, so that all meet the same machine. */
async function fastest(bytes: Uint8Array, columns: number, reads: readonly Read[]): Promise<number[]> {
  const best = reads.map(() => 0)
  const sums = new Set<number>()
  for (let round = 0; round < ROUNDS; round++) {
    for (const [at, read] of reads.entries()) {
      const started = performance.now()
      sums.add(await read(bytes, columns))
      best[at] = Math.max(best[at]!, bytes.length / 1000 / (performance.now() - started))
    }
  }
  if (sums.size !== 1) throw new Error(`the readers disagree: ${[...sums].join(', ')}`)
  return best.map(Math.round)
}

async function* chunks(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += CHUNK) yield bytes.subarray(at, at + CHUNK)
}

async function readOwn(bytes: Uint8Array, columns: number): Promise<number> {
  let sum = 0
  const reader = new TableReader(
    { values: [`v${columns}`], time: 'time' },
    { row: (time, values) => void (sum += time + values[0]!), bad: () => undefined, warn: () => undefined },
  )
  for await (const lines of lineBytes()(chunks(bytes))) reader.take(lines)
  reader.end()
  return sum
}

async function readUdsv(bytes: Uint8Array, columns: number): Promise<number> {
  let sum = 0
  const decoder = new TextDecoder()
  let parser: ReturnType<typeof initParser> | undefined
  for await (const chunk of chunks(bytes)) {
    const text = decoder.decode(chunk, { stream: true })
    parser ??= initParser(inferSchema(text))
    parser.chunk<string[]>(text, parser.stringArrs, (row) => void (sum += Number(row[0]) + Number(row[columns])))
  }
  parser?.end()
  return sum
}
