import { inspect } from 'node:util'
import { expect } from 'chai'
import { EtcdClient } from '../helpers/keys/etcd-client.ts'
import { startEtcd } from '../helpers/keys/etcd-server.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Operations } from './etcd-operations.ts'

const SEEDS = (process.env['ETCD_SEEDS'] ?? '1,2').split(',').map(Number)
const STEPS = 2500
const STEPS_PER_WATCH = 50

/** Removes what must differ between two clusters, and writes bytes as text. */
function plain(value) {
  if (value instanceof Uint8Array) return `${Buffer.from(value).toString('latin1', 0, 20)} (${value.length})`
  if (Array.isArray(value)) return value.map(plain)
  if (typeof value !== 'object') return value
  const fields = Object.entries(value).filter(([name]) => !['clusterId', 'memberId', 'raftTerm'].includes(name))
  return Object.fromEntries(fields.map(([name, field]) => [name, plain(field)]))
}

/** etcd 3.7 omits the lease from an answer that has only keys, which is its own regression. */
function dropLeasesOfKeys(request, answer): void {
  if (request.keysOnly) for (const kv of answer.kvs ?? []) delete kv.lease
  const operations = (answer.succeeded ? request.success : request.failure) ?? []
  for (const [at, response] of (answer.responses ?? []).entries())
    for (const kind of ['range', 'txn']) if (response[kind]) dropLeasesOfKeys(operations[at][kind], response[kind])
}

async function answerOf(client: EtcdClient, method: string, request: object) {
  const answer = plain(await client.call(method, request).catch(({ status, message }) => ({ status, message })))
  dropLeasesOfKeys(request, answer)
  // The remaining time depends on the clock, and etcd lists leases and their keys in no fixed order.
  if (method === 'LeaseTimeToLive') return { ...answer, ttl: Math.sign(answer.ttl), keys: answer.keys.sort() }
  return method === 'LeaseLeases' ? { ...answer, leases: answer.leases.map(({ id }) => id).sort() } : answer
}

/** Servers may group events into responses as they like, so each watch is compared as one list. */
function historiesOf(responses) {
  const histories = {}
  for (const { watchId = '0', events, created, canceled, compactRevision, cancelReason, header } of responses) {
    const history = (histories[watchId] ??= [])
    if (created) history.push({ created: header.revision, cancelReason })
    else if (canceled) history.push({ compactRevision })
    history.push(...events.map(({ prevKv, ...event }) => ({ ...plain(event), prevKv: prevKv && plain(prevKv) })))
  }
  return histories
}

/** Waits until etcd has sent what we have. Our progress report follows all our events. */
async function compareWatches([theirs, ours], context: string) {
  ours.send({ progress: {} })
  await ours.until((all) => all.at(-1)?.watchId === 'f'.repeat(16) && !all.at(-1).created)
  const expected = historiesOf(ours.received.slice(0, -1))
  const size = (histories) => Object.values(histories).flat().length
  await eventually('etcd’s events', async () => size(historiesOf(theirs.received)) >= size(expected), 10_000).catch(
    () => undefined,
  )
  const found = historiesOf(theirs.received)
  // If a revision changes a key twice, etcd's previous value is that of the revision before, and ours the first change.
  for (const [id, history] of Object.entries(expected)) {
    for (const [at, event] of history.entries()) {
      const isRepeated = history
        .slice(0, at)
        .some(({ kv }) => kv && kv.modRevision === event.kv?.modRevision && kv.key === event.kv.key)
      if (isRepeated && found[id]?.[at]) found[id][at].prevKv = event.prevKv
    }
  }
  expect(expected, context).to.deep.equal(found)
  for (const stream of [theirs, ours]) stream.http.close()
  return size(expected)
}

describe('the same random operations against etcd and against us', () => {
  for (const seed of SEEDS) {
    it(`give the same answers, revisions and watch events with seed ${seed}`, async () => {
      const stage = await Stage.open()
      const etcd = await startEtcd(stage.path('etcd'))
      const clients = [new EtcdClient(etcd.url)]
      try {
        await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
        await stage.runApart('one')
        clients.push(await EtcdClient.of(stage.path('one')))
        await eventually('a leader', async () => (await clients[1].call('Status')).leader)
        expect(await run(clients, new Operations(seed))).to.be.above(300)
      } finally {
        for (const client of clients) client.close()
        await etcd.stop()
        await stage.close()
      }
    })
  }
})

/** @returns how many watch events were compared */
async function run(clients: EtcdClient[], operations: Operations): Promise<number> {
  let [compared, streams] = [0, undefined]
  for (let step = 0; step < STEPS; step++) {
    const [method, request] = operations.next()
    const context = `step ${step}: ${method} ${inspect(plain(request), { depth: null, breakLength: Infinity })}`
    // etcd serves history to watches in the background, so a compaction could overtake them.
    if (streams !== undefined && (method === 'Compact' || step % STEPS_PER_WATCH === 0)) {
      compared += await compareWatches(streams, `watches before step ${step}`)
      streams = undefined
    }
    const [theirs, ours] = await Promise.all(clients.map((client) => answerOf(client, method, request)))
    expect(ours, context).to.deep.equal(theirs)
    operations.revision = Math.max(operations.revision, ours.header?.revision ?? 0)
    if (method === 'Compact' && ours.header) operations.compacted = request.revision
    if (streams !== undefined) continue
    streams = clients.map((client) => client.stream('Watch'))
    const requests = Array.from({ length: 5 }, () => operations.watch())
    for (const stream of streams) {
      for (const create of requests) stream.send({ create })
      await stream.until((all) => all.filter(({ created }) => created).length === requests.length)
    }
  }
  return compared
}
