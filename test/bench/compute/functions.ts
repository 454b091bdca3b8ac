import { once } from 'node:events'
import { symlink, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { resolve } from 'node:path'
import { RealCell } from '../../helpers/cell/cell.ts'
import { startWorkerd } from '../../interop/workerd.ts'
import { agent } from '../cell/cell-load.ts'
import { heldAgainst, quantile, type Figure, type Peer, type Report } from '../figure.ts'

const APP = `import { Hono } from 'hono'
export default new Hono().get('/price/:item', (c) => c.json({ item: c.req.param('item'), price: 3.5 }))`
const LOAD_MS = 1000 * Number(process.env['BENCH_LOAD_S'] ?? 10)
const COLD_STARTS = 7
const [CLIENTS, FLOODERS] = [32, 200]

async function visit({ port, host }: Pick<URL, 'port' | 'host'>, accepted = [200]): Promise<void> {
  const [response] = await once(
    request({ host: '127.0.0.1', port, path: '/price/tea', headers: { host }, agent }).end(),
    'response',
  )
  await once(response.resume(), 'end')
  if (!accepted.includes(response.statusCode)) throw new Error(`${host} answered ${response.statusCode}`)
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return performance.now() - began
}

/** @returns the duration of each piece of work */
async function repeated(clients: number, work: () => Promise<unknown>): Promise<number[]> {
  const [end, times] = [performance.now() + LOAD_MS, [] as number[]]
  async function client(): Promise<void> {
    while (performance.now() < end) times.push(await timed(work))
  }
  await Promise.all(Array.from({ length: clients }, client))
  return times
}

async function rate(name: string, url: Pick<URL, 'port' | 'host'>): Promise<Figure> {
  return { name, value: (1000 * (await repeated(CLIENTS, () => visit(url))).length) / LOAD_MS, unit: '/s' }
}

async function flooded(cell: RealCell, leader: string, url: URL): Promise<Figure[]> {
  const writes = async () =>
    quantile(await repeated(1, () => cell.post(leader, 'kv/put', { key: 'a', value: 'b' })), 0.99)
  const term = async () => (await cell.get(leader, 'status')).cells[0].term
  const calm = { name: 'cell write p99, calm', value: await writes(), unit: 'ms' }
  const before = await term()
  const [value] = await Promise.all([writes(), repeated(FLOODERS, () => visit(url, [200, 503]))])
  return [
    calm,
    heldAgainst({ name: 'cell write p99 while a function on the leader is flooded', value, unit: 'ms' }, calm, '≤', 4),
    { name: 'cell write p99, flooded ÷ calm', value: value / calm.value, unit: 'times' },
    { name: 'elections during the flood', value: (await term()) - before, unit: '', target: '≤ 0' },
  ]
}

/** Three nodes of one cell, each in a process of its own. */
export async function benchFunctions(peers: ReadonlySet<Peer>): Promise<Report> {
  const cell = await RealCell.of(3, { apart: true })
  try {
    const [leader, file] = [await cell.leader(), cell.stage.path('shop.js')]
    const other = cell.running.find((name) => name !== leader)!
    await symlink(resolve('node_modules'), cell.stage.path('node_modules'))
    await writeFile(file, APP)
    // The member that deploys a function has loaded it, so another one does that.
    async function deployed(name: string): Promise<URL> {
      await cell.stage.did(other, ['function', 'deploy', name, file])
      return new URL((await cell.get(leader, `functions/url?name=${name}`)).url)
    }
    const url = await deployed('shop')
    await visit(url)
    const warm = quantile(await repeated(1, () => visit(url)), 0.5)
    const own = await rate('a small Hono route, requests per second', url)
    const workerd = peers.has('workerd') ? await startWorkerd(file) : undefined
    const theirs =
      workerd && (await rate('the same under workerd', { port: `${workerd.port}`, host: 'a' }).finally(workerd.stop))
    const cold: number[] = []
    for (let count = 0; count < COLD_STARTS; count++) {
      const next = await deployed(`cold-${count}`)
      cold.push(await timed(() => visit(next)))
    }
    const figures = [
      { name: 'a small Hono route, warm, median', value: warm, unit: 'ms', target: '≤ 1' },
      heldAgainst(own, theirs, '≥', 0.25),
      ...(theirs === undefined ? [] : [theirs]),
      {
        name: 'first request to a function that is not loaded, median',
        value: quantile(cold, 0.5),
        unit: 'ms',
        target: '≤ 50',
      },
      ...(await flooded(cell, leader, url)),
    ]
    return {
      figures,
      remarks: [
        `The rates are those of ${CLIENTS} clients, and the flood comes from ${FLOODERS}. All run on the machine of the nodes.`,
      ],
    }
  } finally {
    await cell.close()
  }
}
