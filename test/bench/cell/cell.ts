import { setTimeout as delay } from 'node:timers/promises'
import { CELL_OPTIONS } from '../../../consensus/raft/index.ts'
import { KEYS_REMARK, load, ScatteredKeys, type Load, type Write } from './cell-load.ts'
import { ThreeEtcds } from './cell-etcd.ts'
import { ThreeNodes } from './cell-nodes.ts'
import { batchedEntries } from './cell-batched.ts'
import { raftMessages } from './raft-messages.ts'
import { heldAgainst, inTurns, median, quantile, type Bench, type Figure } from '../figure.ts'

const ROUNDS = 5
/** Two rounds of etcd must be shorter than the time after which an idle node drops its compiled code. */
const LOAD_MS = 8_000
/** For either side: until then V8 has not compiled what the load needs, and a cell that has run for a day has. */
const WARM_MS = 20_000
const MANY = 64
/** BENCH_KILLS=50 for figures that are to be held against others: some five minutes. */
const KILLS = Number(process.env.BENCH_KILLS ?? 10)

/** The cell over real processes with fsync, and etcd in the same run when it is asked for. */
export const benchCell: Bench = async (peers) => {
  const version = peers.has('etcd') ? ThreeEtcds.version() : undefined
  const remarks = [
    `Writes: medians of ${ROUNDS} rounds of ${LOAD_MS / 1000} s in turn, after ${WARM_MS / 1000} s of load. ${KEYS_REMARK}`,
    'A round of the cell lasts until every member has moved the new values into its tree.',
  ]
  if (version !== undefined)
    remarks.push(
      `${ThreeEtcds.describe()} The HTTP peer is its gateway, asked by the same client as the cell. Its gRPC is asked over one connection of Node's HTTP/2.`,
    )
  else if (peers.has('etcd')) remarks.push(ThreeEtcds.describe())
  return {
    figures: [...(await processFigures(version !== undefined)), await raftMessages(), await batchedEntries()],
    remarks,
  }
}

async function processFigures(withEtcd: boolean): Promise<Figure[]> {
  const nodes = await ThreeNodes.start()
  let etcds: ThreeEtcds | undefined
  try {
    if (withEtcd) etcds = await ThreeEtcds.start()
    const plain = { cell: await nodes.writer(await nodes.leader()), ...(await etcds?.leaderWriters()) }
    const writers = Object.fromEntries(Object.entries(plain).map(([who, write]) => [who, scatter(write)]))
    const { term } = (await nodes.status('a'))!
    // The cell comes last, because it would drop its compiled code while it waited for etcd.
    for (const write of Object.values(writers).reverse()) await load(write, MANY, WARM_MS)
    const rates = [...(await loads(nodes, writers, 1)), ...(await loads(nodes, writers, MANY))]
    const value = (await nodes.status('a'))!.term - term
    return [
      ...rates,
      { name: 'elections under load', value, unit: 'terms', target: '≤ 0' },
      ...(await elections(nodes, KILLS)),
    ]
  } finally {
    await Promise.all([nodes.close(), etcds?.close()])
  }
}

function scatter(write: Write): Write {
  const keys = new ScatteredKeys()
  return () => write(keys.next())
}

async function loads(nodes: ThreeNodes, writers: Record<string, Write>, clients: number): Promise<Figure[]> {
  const round = (who: string, write: Write) =>
    who === 'cell'
      ? load(write, clients, LOAD_MS, () => nodes.fold()).finally(() => nodes.untilCalm())
      : load(write, clients, LOAD_MS)
  const sides = Object.entries(writers).map(([who, write]) => [who, () => round(who, write)] as const)
  const measured = await inTurns(ROUNDS, Object.fromEntries(sides))
  const by = clients === 1 ? 'one client' : `${clients} clients`
  const [ours = [], gateway = [], grpc = []] = Object.entries(measured).map(([who, rounds]) =>
    loadFigures(`${who}, ${by}`, rounds),
  )
  return [
    ...ours.map((figure, at) => heldAgainst(figure, gateway[at], figure.unit === 'ms' ? '≤' : '≥')),
    ...gateway,
    ...grpc,
  ]
}

function loadFigures(who: string, rounds: readonly Load[]): Figure[] {
  return [
    {
      name: `${who}: writes of 256 B`,
      value: Math.round(median(rounds, ({ perSecond }) => perSecond)),
      unit: 'writes/s',
    },
    { name: `${who}: latency p50`, value: median(rounds, ({ p50 }) => p50), unit: 'ms' },
    { name: `${who}: latency p99`, value: median(rounds, ({ p99 }) => p99), unit: 'ms' },
  ]
}

/** From the failure of the leader to the next acknowledged write, through a node that lives. */
export async function elections(
  nodes: ThreeNodes,
  kills: number,
  { fault = 'killed', isQuiet = false }: { fault?: 'killed' | 'frozen'; isQuiet?: boolean } = {},
): Promise<Figure[]> {
  const times: number[] = []
  for (let n = 0; n < kills; n++) {
    // A thawed leader believes for a moment that it still leads.
    if (isQuiet) await nodes.untilQuiet()
    const leader = await nodes.leader()
    const [other] = nodes.others(leader)
    const write = await nodes.writer(other!)
    await write('k0')
    if (isQuiet) {
      await nodes.untilQuiet()
      // The faults are spread over the time between two heartbeats.
      await delay(((n + 0.5) / kills) * CELL_OPTIONS.quietTicks * CELL_OPTIONS.tickMs)
    }
    const began = performance.now()
    if (fault === 'killed') await nodes.kill(leader)
    else nodes.signal(leader, 'SIGSTOP')
    for (;;) {
      const isDone = await write('k0').then(
        () => true,
        () => false,
      )
      if (isDone) break
    }
    times.push(performance.now() - began)
    if (fault === 'killed') await nodes.run(leader)
    else nodes.signal(leader, 'SIGCONT')
  }
  return [
    {
      name: `leader ${fault} to next acknowledged write, p50 of ${kills}`,
      value: quantile(times, 0.5),
      unit: 'ms',
      target: fault === 'killed' ? '≤ 1500' : '≤ 3000',
    },
    {
      name: `leader ${fault} to next acknowledged write, worst of ${kills}`,
      value: Math.max(...times),
      unit: 'ms',
      target: '≤ 5000',
    },
  ]
}
