import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { RealCell } from '../../helpers/cell/cell.ts'
import { Checkout } from '../../helpers/checkout.ts'
import { BIN } from '../../helpers/kairos.ts'
import { LAST_RELEASE } from '../../helpers/releases.ts'
import { awaitCalm, readCpuMs } from '../cpu-time.ts'
import { heldAgainst, inTurns, median, type Bench, type Figure } from '../figure.ts'
import { byClients } from './pins-rate.ts'

const ROUNDS = Number(process.env['BENCH_ROUNDS'] ?? 5)
const FILES = Number(process.env['BENCH_FILES'] ?? 200_000)
const VERSIONS = 10_000
const IN_ROUND = 100
const SPAN = 1000
const CLIENTS = 16
/** A later thousand may cost this much more than the first, because two measurements differ by as much. */
const NOISE = 1.15

/** Milliseconds for each request. The processor's time is that of all nodes, until they are calm again. */
interface Cost {
  wall: number
  processor: number
}

class Client {
  readonly cell: RealCell

  constructor(cell: RealCell) {
    this.cell = cell
  }

  /** Adds a small file with new bytes. @returns its CID */
  async add(query: string): Promise<string> {
    const read = (file: string): string => readFileSync(this.cell.stage.path('a', file), 'utf8').trim()
    const response = await fetch(`${read('api')}/api/v1/add?${query}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${read('api.token')}`, 'content-type': 'application/octet-stream' },
      body: randomUUID(),
    })
    const text = await response.text()
    if (!response.ok || /"(error|pending)"/.test(text)) throw new Error(text)
    return /baf\w+/.exec(text)![0]
  }

  async cost(clients: number, items: readonly string[], work: (item: string) => Promise<unknown>): Promise<Cost> {
    const pids = this.cell.names.map((name) => this.cell.pid(name))
    const used = (): number => pids.reduce((sum, pid) => sum + readCpuMs(pid), 0)
    await awaitCalm(pids)
    const [began, before] = [performance.now(), used()]
    await byClients(clients, items, work)
    const wall = (performance.now() - began) / items.length
    await awaitCalm(pids)
    return { wall, processor: (used() - before) / items.length }
  }

  addFiles(clients: number, count: number, query = () => `name=${randomUUID()}`): Promise<Cost> {
    return this.cost(clients, Array.from({ length: count }, query), (one) => this.add(one))
  }

  async setName(query: string): Promise<Cost> {
    const cids: string[] = []
    while (cids.length < IN_ROUND) cids.push(await this.add(query))
    return this.cost(1, cids, (cid) => this.cell.post('a', 'names/set', { name: 'site', cid }))
  }
}

async function withCell<T>(bin: string, size: number, work: (client: Client) => Promise<T>): Promise<T> {
  const cell = await RealCell.open({ apart: true, bin })
  try {
    await cell.found('a')
    for (const name of ['b', 'c'].slice(0, size - 1)) await cell.join(name, 'a')
    await cell.voters(size)
    return await work(new Client(cell))
  } finally {
    await cell.close()
  }
}

/** Each task, with the share of the last release's time that it may take. */
const TASKS: [name: string, share: number, measure: (client: Client) => Promise<Cost>][] = [
  ['`name set` of pinned content', 1 / 1.5, (client) => client.setName('')],
  ['`name set` of content without a pin', 1 / 1.5, (client) => client.setName('pin=false')],
  ['`add` of a small file', 1, (client) => client.addFiles(1, IN_ROUND)],
  [`\`add\` of a small file by ${CLIENTS} clients`, 1, (client) => client.addFiles(CLIENTS, 4 * IN_ROUND)],
]

function compared(name: string, ours: Cost[], other: string, theirs: Cost[], share: number): Figure[] {
  return (['wall', 'processor'] as const).flatMap((kind) => {
    const figure = (title: string, costs: Cost[]) => ({
      name: `${title}, ${kind} time`,
      value: median(costs, (cost) => cost[kind]),
      unit: 'ms',
    })
    return [heldAgainst(figure(name, ours), figure(other, theirs), '≤', share), figure(other, theirs)]
  })
}

/** Holds the writes of names against the last release. */
export const benchNameWrites: Bench = async () => {
  const [released, size] = [await Checkout.of(LAST_RELEASE), Number(process.env['BENCH_NODES'] ?? 3)]
  if (released === undefined) throw new Error(`the history lacks ${LAST_RELEASE}`)
  const figures: Figure[] = []
  await withCell(BIN, size, (ours) =>
    withCell(released.bin, size, async (theirs) => {
      for (const [name, share, measure] of TASKS) {
        const { now, before } = await inTurns(ROUNDS + 1, { now: () => measure(ours), before: () => measure(theirs) })
        figures.push(...compared(name, now.slice(1), `the last release: ${name}`, before.slice(1), share))
      }
    }),
  )
  return { figures, remarks: [`The times are medians of ${ROUNDS} rounds in turn, in cells of ${size}.`] }
}

/** Holds the last thousand of many files, and of many versions of one name, against the first thousand. */
export const benchManyNames: Bench = () =>
  withCell(BIN, 1, async (client) => {
    const figures: Figure[] = []
    await client.addFiles(CLIENTS, SPAN)
    for (const [what, count, query] of [
      ['versions of one name', VERSIONS, () => 'name=all'],
      ['versions under `--keep 30d`', VERSIONS, () => 'name=recent&keep=30d'],
      ['added files', FILES, undefined],
    ] as const) {
      const add = (some: number) => client.addFiles(query ? 1 : CLIENTS, some, query)
      const first = await add(SPAN)
      await add(count - 2 * SPAN)
      const last = await add(SPAN)
      figures.push(...compared(`the last 1000 of ${count} ${what}`, [last], `the first 1000 ${what}`, [first], NOISE))
    }
    return figures
  })
