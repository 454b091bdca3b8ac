import { expect } from 'chai'
import { setTimeout as delay } from 'node:timers/promises'
import { EXIT } from '../../node/base/host/error-kinds.ts'
import type { StatusDocument } from '../../node/app/start/operations.ts'
import { CellClients } from '../helpers/cell/cell-clients.ts'
import { clockOff } from '../helpers/cell/cell-faults.ts'
import { eventually } from '../helpers/processes.ts'
import type { Fault } from '../helpers/network/wire.ts'
import { ContainerCell } from './container-cell.ts'
import { buildReleased, RELEASED, TODAY } from './engine.ts'

const CLIENTS = 4
/** Of each kind, reads and writes: clients go through all nodes, so these come also from one that was away. */
const ANSWERS = 20
const WRITE_MS = 1_000
const PAUSE_MS = 20

describe('a cell of three containers whose clients write and read all the time', () => {
  let cell: ContainerCell
  let clients: CellClients

  const open = async (image = TODAY): Promise<void> => {
    cell = await ContainerCell.of(['a', 'b', 'c'], image)
    clients = new CellClients(cell)
    clients.start(CLIENTS)
    await clients.serves(ANSWERS)
  }
  const follower = async (): Promise<string> => {
    const leader = await cell.leader()
    // Not the first, whose labels the clients write.
    return cell.names.findLast((name) => name !== leader)!
  }
  /** No acknowledged write is lost, and nobody has read what was not there: the history says both. */
  const isSound = async (): Promise<void> => {
    await clients.serves(ANSWERS)
    await cell.voters(3)
    await clients.stop()
    expect(clients.verdict).to.deep.equal({ ok: true })
  }

  afterEach(async function () {
    await clients.stop()
    await cell.close(this.currentTest?.state === 'failed' ? this.currentTest.title : undefined, clients.history)
  })

  const another = (leader: string): Promise<unknown> =>
    eventually(`another leader than ${leader}`, async () => {
      const rest = cell.names.filter((name) => name !== leader)
      const seen = await Promise.all(rest.map((name) => cell.status(name).catch(() => undefined)))
      return seen.every((status) => status?.leader != null && status.leader !== cell.peerId(leader))
    })

  /** As an operator does it: the next one is touched when this one is ready. */
  const replace = async (name: string, image: string): Promise<void> => {
    await cell.end(name)
    await cell.start(name, image)
    await eventually(`${name} is ready`, async () => {
      const answer = await cell.call<{ ready: boolean }>(name, 'status')
      return answer.ok && answer.data.ready
    })
    await clients.serves(ANSWERS)
  }

  /** @returns seconds until this node acknowledges a write; one that waits for a leader that is away is tried again */
  const untilWritten = async (name: string): Promise<string> => {
    const since = performance.now()
    while (!(await cell.setLabel(name, 'a', 'again', String(since), WRITE_MS)).ok) await delay(PAUSE_MS)
    return ((performance.now() - since) / 1000).toFixed(1)
  }

  it('forms, and loses no write (short)', async () => {
    await open()
    await isSound()
  })

  for (const fault of ['both', 'inbound', 'outbound'] satisfies Fault[])
    it(`goes on when its leader is cut off, ${fault === 'both' ? 'both ways' : `${fault} only`}`, async () => {
      await open()
      const leader = await cell.leader()
      await cell.disturb(leader, fault)
      const cutS = await untilWritten(cell.names.find((name) => name !== leader)!)
      await another(leader)
      await cell.mend(leader)
      const mendedS = await untilWritten(leader)
      console.log(`      a write goes through ${cutS} s after the cut, and at that node ${mendedS} s after its end`)
      await isSound()
    })

  it('does not notice when a follower is cut off, which then catches up', async () => {
    await open()
    const [leader, away] = [await cell.leader(), await follower()]
    await cell.disturb(away, 'both')
    await clients.serves(ANSWERS)
    expect((await cell.status(leader)).leader).to.equal(cell.peerId(leader))
    await cell.mend(away)
    await isSound()
  })

  it('answers while a third of all packets of its leader are lost', async () => {
    await open()
    const leader = await cell.leader()
    await cell.disturb(leader, 'loss')
    await clients.serves(ANSWERS)
    await cell.mend(leader)
    await isSound()
  })

  it('goes on when its leader is killed, and when the next one hangs', async () => {
    await open()
    const killed = await cell.leader()
    await cell.end(killed, 'SIGKILL')
    await another(killed)
    await cell.start(killed)
    const hanging = await cell.leader()
    await cell.pause(hanging)
    await another(hanging)
    await cell.resume(hanging)
    await isSound()
  })

  it('answers while the clock of a node is minutes ahead, and then behind', async () => {
    await open()
    for (const minutes of [10, -10]) {
      await cell.end('b')
      await cell.start('b', TODAY, clockOff(minutes))
      const leader = await cell.leader()
      // The command can time out, because a leader with a wrong clock hands the leadership back.
      if (leader !== 'b') await cell.kairos(leader, 'cell', 'transfer', cell.peerId('b')).catch(() => '')
      await clients.serves(ANSWERS)
    }
    await isSound()
  })

  it('goes on when the disk of a node is full, which comes back when there is room', async () => {
    await open()
    const out = await follower()
    await cell.end(out)
    await cell.kairos(cell.running[0]!, 'members', 'rm', cell.peerId(out), '--lost')
    const disk = await cell.addOnSmallDisk('d', cell.running[0]!)
    await cell.voters(3)
    await disk.fill()
    expect(await cell.ended('d')).to.equal(EXIT.io)
    await clients.serves(ANSWERS)
    await disk.clear()
    await cell.start('d')
    await isSound()
  })

  it('hangs up on a node whose certificate is revoked, which says so', async () => {
    await open()
    const out = await follower()
    const issuer = cell.running.find((name) => name !== out)!
    await cell.kairos(issuer, 'members', 'rm', cell.peerId(out))
    await eventually(`${out} is told why`, async () => {
      const answer = await cell.call<StatusDocument>(out, 'status')
      return answer.ok && answer.data.peers.connected === 0 && answer.data.warnings.join().includes('E_CERT_REVOKED')
    })
    await cell.end(out)
    await cell.add('d', issuer)
    await isSound()
  })

  it('takes a new node in place of one whose volume is lost', async () => {
    await open()
    const lost = await follower()
    await cell.end(lost, 'SIGKILL')
    const [issuer] = cell.running
    await cell.kairos(issuer!, 'members', 'rm', cell.peerId(lost), '--lost')
    await cell.add('d', issuer)
    await isSound()
  })

  it('goes on while all its nodes are restarted, one after the other', async () => {
    await open()
    for (const name of cell.names) await replace(name, TODAY)
    await isSound()
  })

  it('goes on while two members are upgraded from the last release and go back, and then all are upgraded', async () => {
    buildReleased()
    await open(RELEASED)
    // The way back closes once every member has run today's release.
    for (const image of [TODAY, RELEASED]) for (const name of cell.names.slice(1)) await replace(name, image)
    for (const name of cell.names) await replace(name, TODAY)
    await isSound()
  })
})
