import { load, type Load, type Write } from './cell-load.ts'
import { ThreeEtcds } from './cell-etcd.ts'
import { ThreeNodes } from './cell-nodes.ts'
import { batchedEntries } from './cell-batched.ts'
import { raftMessages } from './raft-messages.ts'
import { heldAgainst, inTurns, median, quantile, type Bench, type Figure } from '../figure.ts'

const ROUNDS = 5
const LOAD_MS = 3_000
/** For either side: until then V8 has not compiled what the load needs, and a cell that has run for a day has. */
const WARM_MS = 20_000
const MANY = 64
/** BENCH_KILLS=50 for figures that are to be held against others: some five minutes. */
const KILLS = Number(process.env.BENCH_KILLS ?? 10)

/** The cell over real processes with fsync, and etcd in the same run when it is asked for. */
export const benchCell: Bench = async (peers) => {
  const version = peers.has('etcd') ? ThreeEtcds.version() : undefined
  const remarks = [
    `Writes: medians of ${ROUNDS} rounds of ${LOAD_MS / 1000} s in turn, after ${WARM_MS / 1000} s of load.`,
  ]
  if (version !== undefined)
    remarks.push(
      `The HTTP peer is the gateway of etcd ${version}, asked by the same client as the cell. Its gRPC is asked over one connection of Node's HTTP/2.`,
    )
  else if (peers.has('etcd')) remarks.push('No etcd on the PATH: `apt install etcd-server`.')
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
    const writers = { cell: await nodes.writer(await nodes.leader()), ...(await etcds?.leaderWriters()) }
    for (const write of Object.values(writers)) await load(write, MANY, WARM_MS)
    return [...(await loads(writers, 1)), ...(await loads(writers, MANY)), ...(await elections(nodes, KILLS))]
  } finally {
    await Promise.all([nodes.close(), etcds?.close()])
  }
}

async function loads(writers: Record<string, Write>, clients: number): Promise<Figure[]> {
  const sides = Object.entries(writers).map(([who, write]) => [who, () => load(write, clients, LOAD_MS)] as const)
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

/** From the kill of the leader to the next acknowledged write, through a node that lives. */
export async function elections(nodes: ThreeNodes, kills: number): Promise<Figure[]> {
  const times: number[] = []
  for (let n = 0; n < kills; n++) {
    const leader = await nodes.leader()
    const [other] = nodes.others(leader)
    const write = await nodes.writer(other!)
    await write('k0')
    const began = performance.now()
    await nodes.kill(leader)
    for (;;) {
      const isDone = await write('k0').then(
        () => true,
        () => false,
      )
      if (isDone) break
    }
    times.push(performance.now() - began)
    await nodes.run(leader)
  }
  return [
    {
      name: `leader killed to next acknowledged write, p50 of ${kills}`,
      value: quantile(times, 0.5),
      unit: 'ms',
      target: '≤ 1500',
    },
    {
      name: `leader killed to next acknowledged write, worst of ${kills}`,
      value: Math.max(...times),
      unit: 'ms',
      target: '≤ 5000',
    },
  ]
}
