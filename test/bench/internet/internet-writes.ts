import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../../helpers/processes.ts'
import { found, join, untilVoters, withInternet, type Host } from '../../internet/harness/index.ts'
import { ThreeEtcds } from '../cell/cell-etcd.ts'
import { VALUE } from '../cell/cell-load.ts'
import { heldAgainst, inTurns, quantile, type Figure, type Peer, type Report } from '../figure.ts'
import { labelWrite, leading, startQuietly, startWriter } from './internet-clients.ts'
import type { WriterJob } from './internet-writer.ts'

const ROUND_TRIP_MS = 20
const ROUNDS = 2
const ROUND_MS = 3_000
const ETCD_API = 'http://127.0.0.1:2379'
const NAME = `a write at the leader, ${ROUND_TRIP_MS} ms between three members, median`

/** One client writes at the leader of three public voters, and at the leader of three etcds on the same hosts. */
export function distantWrites(peers: ReadonlySet<Peer>): Promise<Report> {
  return withInternet(async (internet) => {
    const hosts = [await internet.publicHost('a'), await internet.publicHost('b'), await internet.publicHost('c')]
    await found(hosts[0]!)
    await Promise.all(hosts.slice(1).map((host) => join(host, hosts[0]!)))
    await untilVoters(hosts[0]!, 3)
    // A round trip passes two cables twice.
    for (const host of hosts) await host.cable.delay(ROUND_TRIP_MS / 4)
    const leader = await leading(hosts)
    const sides = { ours: async () => writeFor(leader, await labelWrite(leader)) }
    const version = peers.has('etcd') ? ThreeEtcds.version() : undefined
    const times = await inTurns(ROUNDS, version === undefined ? sides : { ...sides, etcd: await startEtcds(hosts) })
    const figure = (name: string, rounds: number[][]): Figure => ({
      name,
      value: quantile(rounds.flat(), 0.5),
      unit: 'ms',
    })
    const etcd = times['etcd'] && figure(`etcd: ${NAME}`, times['etcd'])
    const ours = heldAgainst(figure(NAME, times['ours']!), etcd, '≤', 1.2)
    if (etcd !== undefined)
      return {
        figures: [ours, etcd],
        remarks: [`etcd ${version} runs with TLS between its members, and is written to over its HTTP gateway.`],
      }
    return { figures: [ours], remarks: peers.has('etcd') ? ['etcd was asked for, but it is not on the PATH.'] : [] }
  })
}

async function writeFor(host: Host, job: WriterJob): Promise<number[]> {
  const finish = await startWriter(host, job)
  await delay(ROUND_MS)
  return finish()
}

/** @returns a function that measures one round */
async function startEtcds(hosts: Host[]): Promise<() => Promise<number[]>> {
  const urlOf = (host: Host) => `https://${host.address}:2380`
  const cluster = hosts.map((host) => `${host.name}=${urlOf(host)}`).join(',')
  for (const host of hosts) {
    const peer = ['--peer-auto-tls', '--listen-peer-urls', urlOf(host), '--initial-advertise-peer-urls', urlOf(host)]
    const client = ['--listen-client-urls', ETCD_API, '--advertise-client-urls', ETCD_API]
    const start = ['--name', host.name, '--data-dir', `${host.path}.etcd`, '--initial-cluster', cluster]
    startQuietly(host, ['etcd', ...start, ...peer, ...client])
  }
  const leader = await eventually('etcd has a leader', async () => {
    for (const host of hosts) {
      const { stdout } = await host.exec([
        'curl',
        '-sf',
        '-m',
        '2',
        '--noproxy',
        '*',
        '-d',
        '{}',
        `${ETCD_API}/v3/maintenance/status`,
      ])
      const status = stdout === '' ? undefined : JSON.parse(stdout)
      if (status !== undefined && status.header.member_id === status.leader) return host
    }
    return undefined
  })
  return () => writeFor(leader, { url: `${ETCD_API}/v3/kv/put`, body: { key: btoa('k'), value: btoa(VALUE) } })
}
