import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { RealCell, type CellOptions } from '../../helpers/cell/cell.ts'
import { listen } from '../../helpers/compute/model-servers.ts'
import { LONG_WORK } from '../../helpers/processes.ts'
import { FROM_HUB, onnxPackages } from '../../models/real-models.ts'
import { heldAgainst, quantile, type Figure, type Report } from '../figure.ts'
import { ndcgAt10, readCollection } from './search-collection.ts'

const PASSAGES = Number(process.env['BENCH_PASSAGES'] ?? 100_000)
const PASSAGES_PER_FILE = 5
const WORDS_PER_PASSAGE = 128
const DIMENSIONS = 384
const QUERIES = 200
const WRITE_ROUNDS = 3
const WRITES_PER_ROUND = 300
const WRITE_PAUSE_MS = 10
const INDEXING = { timeoutMs: 3_000_000 }

/** `BENCH_COLLECTION` names a folder with a test collection, and `BENCH_PASSAGES=0` leaves out the other figures. */
export async function benchSearch(): Promise<Report> {
  const report: Report = { figures: [], remarks: [] }
  const folder = process.env['BENCH_COLLECTION']
  if (folder === undefined) report.remarks.push('The ranking was not scored, because BENCH_COLLECTION names no folder.')
  else await inCell(1, {}, (cell) => scoring(cell, folder, report))
  if (PASSAGES === 0) return report
  const engine = await randomEngine()
  const env = { KAIROS_MODELS_OLLAMA_URL: engine.url, KAIROS_SEARCH_MODEL: 'random' }
  await inCell(3, { env }, async (cell) => {
    const node = await cell.leader()
    const files = Array.from({ length: Math.ceil(PASSAGES / PASSAGES_PER_FILE) }, (_, file) => file)
    await pinAll(
      cell,
      node,
      files.values().map((file) => [`${file}`, prose(file, PASSAGES_PER_FILE * WORDS_PER_PASSAGE)]),
    )
    report.figures.push(...(await writing(cell, node)), ...(await querying(cell, node)))
  }).finally(engine.close)
  report.remarks.push(
    `A stand-in makes the vectors of the timed queries, with ${DIMENSIONS} dimensions. Its time is included.`,
  )
  return report
}

async function inCell(size: number, options: CellOptions, work: (cell: RealCell) => Promise<void>): Promise<void> {
  const cell = await RealCell.of(size, { ...options, apart: true })
  await work(cell).finally(() => cell.close())
}

async function pinAll(cell: RealCell, node: string, files: Iterable<[name: string, text: string]>): Promise<void> {
  await mkdir(cell.stage.path('texts'))
  for (const [name, text] of files) await writeFile(cell.stage.path('texts', name), text)
  await cell.stage.did(node, ['add', '-r', cell.stage.path('texts'), '--pin', '--wait', '-q'], LONG_WORK)
}

const search = (cell: RealCell, node: string, params: Record<string, string>) =>
  cell.get(node, `search?${new URLSearchParams(params)}`)
const indexed = (cell: RealCell, node: string) => cell.stage.json(node, ['search', 'anything', '--wait'], INDEXING)

async function scoring(cell: RealCell, folder: string, report: Report): Promise<void> {
  const { documents, queries } = readCollection(folder)
  const ids = [...documents.keys()]
  // A name of letters and digits could match a word of a query.
  const nameOf = (at: number): string => `zz${at.toString(26).replace(/\d/g, (digit) => 'qrstuvwxyz'[digit])}`
  const idOf = new Map(ids.map((id, at) => [nameOf(at), id]))
  await pinAll(
    cell,
    'a',
    ids.values().map((id, at) => [nameOf(at), documents.get(id)]),
  )
  async function score(how: string, target: string, needsMeaning: boolean): Promise<void> {
    const { meaning, complete, notice } = await indexed(cell, 'a')
    if (meaning !== needsMeaning || !complete) throw new Error(notice ?? 'the index is not complete')
    let sum = 0
    for (const { text, relevant } of queries) {
      const { hits } = await search(cell, 'a', { query: text.slice(0, 1500), kind: 'file' })
      const found = hits.map(({ name }) => idOf.get(name))
      sum += ndcgAt10(found, relevant)
    }
    const name = `search: nDCG@10 of ${queries.length} queries in ${basename(folder)}, ${how}`
    report.figures.push({ name, value: sum / queries.length, unit: '', ...(/cran/i.test(folder) && { target }) })
  }
  await score('words alone', '≥ 0.36', false)
  try {
    await mkdir(cell.stage.path('a', 'engines'))
    await symlink(await onnxPackages(), cell.stage.path('a', 'engines', 'node_modules'))
    await cell.stage.did('a', ['model', 'pull', 'Xenova/all-MiniLM-L6-v2', '--name', 'minilm'], FROM_HUB)
    await score('with MiniLM', '≥ 0.42', true)
  } catch (error) {
    report.remarks.push(`MiniLM was not scored: ${messageOf(error).split('\n')[0]}.`)
  }
}

function randomOf(seed: number): () => number {
  let state = Math.imul(seed + 1, 0x9e3779b1) || 1
  return () => {
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    return (state >>> 0) / 2 ** 32
  }
}

const COMMON =
  'the of and to a in that is for it as was with be by on not he this are or his from at which but have an'.split(' ')

/** Draws words by Zipf's law from a vocabulary of 200 000, whose commonest are those of English. */
function prose(seed: number, words: number): string {
  const random = randomOf(seed)
  const word = (rank: number): string =>
    COMMON[rank - 1] ?? `w${rank.toString(26).replace(/\d/g, (digit) => 'qrstuvwxyz'[digit])}o`
  return Array.from({ length: words }, () => word(Math.floor(200_000 ** random()))).join(' ')
}

/** Imitates Ollama with vectors that cost almost nothing. */
function randomEngine() {
  return listen(async (request, response) => {
    if (request.method === 'GET') return void response.end(JSON.stringify({ data: [{ id: 'random' }] }))
    const { input } = await json(request)
    const embeddings = [input].flat().map((text) => {
      const random = randomOf(crc32(text))
      return Array.from({ length: DIMENSIONS }, () => Math.round(100 * (random() + random() - 1)))
    })
    response.end(JSON.stringify({ embeddings, prompt_eval_count: 1 }))
  })
}

/** Calm and busy rounds take turns. Each busy round begins a new index, and ends early if that is complete. */
async function writing(cell: RealCell, node: string): Promise<Figure[]> {
  const times: Record<'calm' | 'indexing', number[]> = { calm: [], indexing: [] }
  async function write(into: number[], goesOn: () => Promise<boolean>): Promise<void> {
    for (let count = 0; count < WRITES_PER_ROUND && (count % 50 > 0 || (await goesOn())); count++) {
      const began = performance.now()
      await cell.post(node, 'kv/put', { key: `bench/${count}`, value: 'x' })
      into.push(performance.now() - began)
      await setTimeout(WRITE_PAUSE_MS)
    }
  }
  await write([], async () => true)
  for (let round = 0; round < WRITE_ROUNDS; round++) {
    await write(times.calm, async () => true)
    const first = search(cell, node, { query: 'anything' })
    await write(times.indexing, async () => (await cell.get(node, 'search/index')).state !== 'ready')
    await first
    await cell.stage.did(node, ['search', '--delete-index'])
  }
  const figure = (when: string, values: number[]): Figure => ({
    name: `search: p99 of a cell’s writes, ${when}`,
    value: quantile(values, 0.99),
    unit: 'ms',
  })
  const calm = figure('calm', times.calm)
  return [calm, heldAgainst(figure('while the leader indexes', times.indexing), calm, '≤', 2)]
}

async function querying(cell: RealCell, node: string): Promise<Figure[]> {
  const memoryMb = async (): Promise<number> =>
    Number(/VmRSS:\s+(\d+)/.exec(await readFile(`/proc/${cell.pid(node)}/status`, 'utf8'))[1]) / 1000
  const began = performance.now()
  const { meaning, notice } = await indexed(cell, node)
  if (!meaning) throw new Error(notice)
  const seconds = (performance.now() - began) / 1000
  const { passages, bytes } = await cell.get(node, 'search/index')
  // A fresh process shows what the index needs, without the garbage of adding and indexing.
  await cell.end(node)
  await cell.run(node)
  await cell.leader()
  const before = await memoryMb()
  await indexed(cell, node)
  const times: number[] = []
  for (let query = 0; query < QUERIES; query++) {
    const asked = performance.now()
    await search(cell, node, { query: prose(-2 - query, 2 + (query % 10)) })
    times.push(performance.now() - asked)
  }
  const size = `${passages.toLocaleString('en').replaceAll(',', ' ')} passages`
  return [
    {
      name: `search: p95 of a query by words and meaning in ${size}`,
      value: quantile(times, 0.95),
      unit: 'ms',
      target: '≤ 50',
    },
    { name: 'search: median of these queries', value: quantile(times, 0.5), unit: 'ms' },
    {
      name: 'search: more memory after these queries',
      value: (await memoryMb()) - before,
      unit: 'MB',
      target: '≤ 100',
    },
    { name: 'search: size of this index on the disk', value: bytes / 1e6, unit: 'MB' },
    { name: 'search: time to build it while a caller waits', value: seconds, unit: 's' },
  ]
}
