import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { CellClients } from '../helpers/cell/cell-clients.ts'
import { clockOff, pause } from '../helpers/cell/cell-faults.ts'
import { RealCell } from '../helpers/cell/cell.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually } from '../helpers/processes.ts'
import { disturb, Wire, type Fault } from '../helpers/network/wire.ts'

/** Longer than an election takes: somebody else leads when it is over. */
const FAULT_MS = 3_000
const ANSWERS = 40
/** Where packets get lost, clients of one node of three wait until they give up. */
const FEW_ANSWERS = 10

describe('a cell of three real nodes with eight clients', () => {
  let cell: RealCell
  let clients: CellClients
  const wires = new Map<string, Wire>()

  const found = async () => {
    for (const name of ['a', 'b', 'c']) {
      const port = await freePort()
      const wire = await Wire.open(port)
      wires.set(name, wire)
      if (name === 'a') await cell.found(name, { port, announce: wire.port })
      else await cell.join(name, 'a', { port, announce: wire.port })
    }
    await cell.voters(3)
    await cell.acquainted()
  }

  before(async () => {
    cell = await RealCell.open({ apart: true })
    await cell.stage.keeping(found)
    clients = new CellClients(cell)
  })
  beforeEach(async () => {
    clients.start(8)
    await clients.serves(ANSWERS)
  })
  afterEach(async function () {
    await clients.stop()
    cell.stage.tested(this.currentTest, { 'history.json': JSON.stringify(clients.history) })
  })
  after(async () => {
    for (const wire of wires.values()) wire.close()
    await cell.close()
  })

  const isLinearizable = async () => {
    await clients.stop()
    expect(clients.verdict).to.deep.equal({ ok: true })
  }

  it('answers linearizably while its leader is killed, then the others too, and when the one that leads again hangs', async () => {
    await cell.kill(await cell.leader())
    await clients.serves(ANSWERS)
    await Promise.all(cell.running.map((name) => cell.kill(name)))
    await Promise.all(cell.names.map((name) => cell.run(name)))
    await clients.serves(ANSWERS)
    await pause(cell.pid(await cell.leader()), FAULT_MS)
    await clients.serves(ANSWERS)
    await isLinearizable()
  })

  it('answers linearizably while its leader is cut off, in one direction or both, or loses packets, and when all hang up', async function () {
    if (!existsSync('/proc/net/tcp')) this.skip()
    for (const fault of ['inbound', 'outbound', 'both'] satisfies Fault[]) {
      const leader = await cell.leader()
      disturb(wires, leader, cell.pid(leader), fault)
      const rest = cell.names.filter((name) => name !== leader)
      await eventually(`another leader, ${fault} being cut`, async () => {
        const seen = await Promise.all(rest.map(async (name) => (await cell.status(name)).leader))
        return seen.every((peerId) => peerId !== null && peerId !== cell.peerId(leader))
      })
      disturb(wires, leader, cell.pid(leader), undefined)
      await clients.serves(ANSWERS)
    }
    const leader = await cell.leader()
    disturb(wires, leader, cell.pid(leader), 'loss')
    await clients.serves(FEW_ANSWERS)
    disturb(wires, leader, cell.pid(leader), undefined)
    for (const wire of wires.values()) wire.hangUp()
    await clients.serves(ANSWERS)
    await isLinearizable()
  })

  it('answers linearizably while the clock of its leader is minutes ahead, and then behind', async () => {
    for (const minutes of [10, -10]) {
      await cell.end('b')
      await cell.run('b', { env: clockOff(minutes) })
      await cell.acquainted()
      const leader = await cell.leader()
      if (leader !== 'b') await cell.post(leader, 'cell/transfer', { peer: cell.peerId('b') })
      await clients.serves(ANSWERS)
    }
    await isLinearizable()
  })
})
