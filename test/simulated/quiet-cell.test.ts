import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { RealCell } from '../helpers/cell/cell.ts'
import { PinNodes } from '../helpers/content/pin-nodes.ts'
import { endpointOf } from '../helpers/keys/etcd-client.ts'
import { eventually } from '../helpers/processes.ts'

// All times in this file are virtual.
describe('a quiet cell of three nodes', function () {
  this.timeout(900_000)
  let cell, pins, cid, leader, first, second

  const call = async (name, path) => {
    const { url, token } = await endpointOf(cell.stage.path(name))
    return fetch(`${url}${path}`, { headers: { authorization: `Bearer ${token}` } })
  }
  const did = (name, ...words) => cell.stage.did(name, words)
  const print = async (name, ...words) => (await cell.stage.kairos(name, words)).stdout
  const signal = (name, ...nodes) => nodes.forEach((node) => process.kill(cell.pid(node), name))
  const untilQuiet = (names = cell.running) =>
    eventually('the cell is quiet', async () =>
      (await Promise.all(names.map((name) => cell.status(name)))).every(({ isQuiet }) => isQuiet),
    )

  before(async () => {
    const env = { KAIROS_PINS_REPAIR_GRACE_S: '20', KAIROS_WATCH_FOR_S: '20' }
    cell = await RealCell.of(3, { apart: true, env })
    pins = new PinNodes(cell.stage)
    cid = await pins.add('a', Buffer.from('kept'), { pin: true, replicationMin: 2, replicationMax: 2, wait: true })
  })
  beforeEach(async () => {
    await untilQuiet()
    leader = await cell.leader()
    ;[first, second] = cell.running.filter((name) => name !== leader)
  })
  after(() => cell.close())

  it('takes nobody for down after a long silence', async () => {
    const [{ term }, { allocations }] = [await cell.status(leader), await pins.get(leader, cid)]
    await delay(70_000)
    for (const name of cell.running) {
      expect(await cell.status(name)).to.deep.include({ term, leader: cell.peerId(leader), absent: [] })
      expect((await call(name, '/readyz')).status).to.equal(200)
      expect(await print(name, 'alerts')).not.to.match(/member-down|no-quorum|cell-/)
    }
    expect(await print(leader, 'doctor', '--json')).to.include('no voter is known to be unresponsive')
    expect((await pins.get(leader, cid)).allocations).to.deep.equal(allocations)
  })

  it('copies a new entry of a resting journal at the next poll', async () => {
    const findCopy = async () =>
      (await cell.text(leader, 'api/v1/witness'))
        .trim()
        .split('\n')
        .map((row) => JSON.parse(row))
        .find(({ name }) => name === first)
    await eventually(
      'the polls pause',
      async () => Date.now() - Date.parse((await findCopy()).checked) > 25_000,
      200_000,
    )
    const { size } = await findCopy()
    await did(first, 'memory', 'snapshot')
    await eventually('the entry is copied', async () => (await findCopy()).size > size, 11_000)
  })

  it('ends a lease on time, and tells a watcher on another member', async () => {
    const watch = await call(second, '/api/v1/kv/watch?key=worker&only=delete')
    const began = performance.now()
    const lease = (await did(first, 'kv', 'lease', 'grant', '--for', '8s')).trim()
    await did(first, 'kv', 'set', 'worker', 'here', '--lease', lease)
    await untilQuiet()
    for await (const chunk of watch.body) if (Buffer.from(chunk).includes('worker')) break
    expect(performance.now() - began).to.be.within(8000, 8700)
  })

  it('takes a write within 3 s after its leader froze, unless votes split, and the thawed leader reads it', async () => {
    const { term } = await cell.status(leader)
    signal('SIGSTOP', leader)
    const began = performance.now()
    await did(first, 'kv', 'set', 'key', 'after the frost')
    const tookMs = performance.now() - began
    const elections = (await cell.status(first)).term - term
    signal('SIGCONT', leader)
    expect(await did(leader, 'kv', 'get', 'key')).to.include('after the frost')
    // A split vote costs another election timeout.
    expect(tookMs).to.be.below(3000 + 1600 * (elections - 1))
  })

  it('has no leader soon after both followers froze', async () => {
    signal('SIGSTOP', first, second)
    await eventually('the leader steps down', async () => (await cell.status(leader)).leader === null, 5500)
    expect((await call(leader, '/readyz')).status).to.equal(503)
    await eventually('an alert', async () => (await print(leader, 'alerts')).includes('no-quorum'))
    signal('SIGCONT', first, second)
  })

  it('reports a frozen holder, stays quiet without it, repairs its pin, and removes it', async () => {
    const holds = async (name) => JSON.stringify((await pins.get(leader, cid)).allocations).includes(cell.peerId(name))
    const [frozen, other] = (await holds(first)) ? [first, second] : [second, first]
    signal('SIGSTOP', frozen)
    await delay(5500)
    expect(await print(leader, 'doctor', '--all')).to.include(`${frozen} does not answer the leader`)
    await untilQuiet([leader, other])
    await delay(40_000)
    expect(await print(leader, 'alerts')).to.include(`member-down/${frozen}`)
    await eventually('the pin is repaired', async () => (await holds(leader)) && (await holds(other)))
    await cell.kill(frozen)
    await did(leader, 'member', 'rm', frozen, '--lost')
    await cell.voters(2)
    await untilQuiet()
  })
})
