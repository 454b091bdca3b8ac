import { EtcdClient } from '../../helpers/keys/etcd-client.ts'
import { ThreeEtcds } from './cell-etcd.ts'
import { KEYS_REMARK, load, ScatteredKeys, VALUE } from './cell-load.ts'
import { ThreeNodes } from './cell-nodes.ts'
import { heldAgainst, inTurns, median, quantile, type Figure, type Peer, type Report } from '../figure.ts'

const CLIENTS = 64
const ROUNDS = 3
/** The first thousands of puts cost twice as much, because V8 still compiles their paths. */
const WARM_ROUNDS = 4
const ROUND_MS = 1500
const WATCHED_PUTS = 100
const value = Buffer.from(VALUE)

type Round = Record<'reads' | 'watch', number>

export async function benchKv(peers: ReadonlySet<Peer>): Promise<Report> {
  const version = peers.has('etcd') ? ThreeEtcds.version() : undefined
  const figures = await besideEtcd(version !== undefined)
  const remarks = [
    `Three members run on loopback. The same gRPC client calls the leader on one connection, with values of 256 bytes. Each figure is the median of ${ROUNDS} rounds of ${ROUND_MS / 1000} s in turn, after ${WARM_ROUNDS} for warming up.`,
    `${KEYS_REMARK} Each read takes one of the written keys at random.`,
    'The delay of a watch event runs from sending a put to receiving its event.',
  ]
  if (peers.has('etcd')) remarks.push(ThreeEtcds.describe())
  return { figures, remarks }
}

async function besideEtcd(hasEtcd: boolean): Promise<Figure[]> {
  const nodes = await ThreeNodes.start()
  const clients: Record<string, EtcdClient> = {}
  let etcds: ThreeEtcds | undefined
  try {
    clients['ours'] = await EtcdClient.of(nodes.path(await nodes.leader()))
    etcds = hasEtcd ? await ThreeEtcds.start() : undefined
    if (etcds !== undefined) clients['etcd'] = new EtcdClient(await etcds.leaderUrl())
    const sides = Object.fromEntries(
      Object.entries(clients).map(([name, client]) => {
        const keys = new ScatteredKeys()
        return [name, () => round(client, keys).finally(() => nodes.fold())]
      }),
    )
    await inTurns(WARM_ROUNDS, sides)
    const { ours, etcd } = await inTurns(ROUNDS, sides)
    const rows = [
      ['reads', `linearizable reads, ${CLIENTS} clients`, '/s', '≥', 0.8],
      ['watch', 'delay of a watch event', 'ms', '≤', 2],
    ] as const
    return rows.flatMap(([field, name, unit, bound, times]) => {
      const theirs = etcd && { name: `etcd: ${name}`, unit, value: median(etcd, (one) => one[field]) }
      const figure = heldAgainst({ name, unit, value: median(ours!, (one) => one[field]) }, theirs, bound, times)
      return theirs === undefined ? [figure] : [figure, theirs]
    })
  } finally {
    for (const client of Object.values(clients)) client.close()
    await Promise.all([nodes.close(), etcds?.close()])
  }
}

async function round(client: EtcdClient, keys: ScatteredKeys): Promise<Round> {
  // These puts only supply the keys. The group `cell` compares the rates, with a client that takes less CPU time from etcd.
  await load(() => client.call('Put', { key: Buffer.from(keys.next()), value }), CLIENTS, ROUND_MS)
  const reads = await load(() => client.call('Range', { key: Buffer.from(keys.pickWritten()) }), CLIENTS, ROUND_MS)
  const key = Buffer.from('watched')
  const stream = client.stream('Watch')
  stream.send({ create: { key } })
  await stream.next()
  const delays: number[] = []
  for (let n = 0; n < WATCHED_PUTS; n++) {
    const began = performance.now()
    const event = stream.next().then(() => delays.push(performance.now() - began))
    await Promise.all([event, client.call('Put', { key, value })])
  }
  stream.http.close()
  return { reads: reads.perSecond, watch: quantile(delays, 0.5) }
}
