import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { scriptOf } from '../../helpers/compute/agent-scripts.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually } from '../../helpers/processes.ts'
import { rounds } from '../../helpers/seeds.ts'
import { disturb, Wire } from '../../helpers/network/wire.ts'

const NAMES = ['a', 'b', 'c']
/** One in `test:full`, and several in `npm test -- long`, where the killed nodes also return. */
const ROUNDS = Math.min(rounds(1), 10)
const PAUSE_MS = 100
const SCRIPT = scriptOf(`export default {
  note(n, me) {
    const key = 'notes' + (n >> 6)
    me.state[key] = [...(me.state[key] ?? []), n]
    return (me.state.count = (me.state.count ?? 0) + 1)
  },
  cron: ({ slot }, me) => void (me.state['slots' + (slot >> 16)] ??= []).push(slot),
  all: (kind, me) => Object.keys(me.state).filter((key) => key.startsWith(kind)).flatMap((key) => me.state[key]),
}`)

describe('an agent under kills and partitions', () => {
  let cell: RealCell
  const wires = new Map<string, Wire>()
  const acknowledged = []
  let isWriting = true
  let lastNote = 0

  /** Sends and asks in turn, so that the mailbox cannot grow. Repeats a message with its id until it is acknowledged. */
  async function client(node) {
    for (let turn = 0, note = ++lastNote; isWriting; await delay(PAUSE_MS)) {
      const body = { name: 'log', method: 'note', arg: note, id: `${note}` }
      const answer = await cell.call(node, turn % 2 === 0 ? 'agents/send' : 'agents/ask', { body })
      if (!answer.ok) continue
      acknowledged.push({ node, note, count: answer.data.reply })
      note = ++lastNote
      turn += 1
    }
  }

  /** The first answer may have been under way before the call, so this waits for two. */
  function answersThrough(nodes) {
    const since = acknowledged.length
    const asked = (node) => acknowledged.slice(since).filter((one) => one.node === node && one.count !== undefined)
    return eventually(`answers through ${nodes}`, async () => nodes.every((node) => asked(node).length >= 2), 90_000)
  }

  const ownerSeenBy = async (node) => (await cell.get(node, 'agents?stale=true')).agents[0].node

  before(async () => {
    cell = await RealCell.open({ apart: true })
    for (const name of NAMES) {
      const port = await freePort()
      wires.set(name, await Wire.open(port))
      const options = { port, announce: wires.get(name).port }
      await (name === 'a' ? cell.found(name, options) : cell.join(name, 'a', options))
    }
    await cell.voters(3)
    await cell.acquainted()
  })
  after(async () => {
    isWriting = false
    for (const wire of wires.values()) wire.close()
    await cell.close()
  })

  it('handles every acknowledged message once, and fires no cron slot twice', async function () {
    this.timeout(ROUNDS * 300_000)
    const body = { name: 'log', script: SCRIPT, cron: '* * * * * *' }
    expect(await cell.call('a', 'agents/start', { body, timeoutMs: 90_000 })).to.include({ ok: true })
    const clients = NAMES.map(client)
    for (let round = 0; round < ROUNDS; round++) {
      for (const name of NAMES) if (!cell.running.includes(name)) await cell.run(name)
      await answersThrough(NAMES)
      const cut = await ownerSeenBy('a')
      const others = NAMES.filter((name) => name !== cut)
      disturb(wires, cut, cell.pid(cut), 'both')
      await answersThrough(others)
      expect(await ownerSeenBy(others[0])).to.be.oneOf(others)
      disturb(wires, cut, cell.pid(cut), undefined)
      await answersThrough(NAMES)
      await cell.kill(await ownerSeenBy(cut))
      await answersThrough(cell.running)
    }
    isWriting = false
    await Promise.all(clients)
    const [survivor] = cell.running
    const all = async (arg) => (await cell.post(survivor, 'agents/ask', { name: 'log', method: 'all', arg })).reply
    const [notes, slots] = [await all('notes'), await all('slots')]
    const counts = acknowledged.flatMap(({ count }) => count ?? [])
    expect(notes).to.include.members(acknowledged.map(({ note }) => note))
    for (const list of [notes, slots, counts]) expect(new Set(list).size).to.equal(list.length).and.be.above(1)
  })
})
