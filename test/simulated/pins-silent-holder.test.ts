import { expect } from 'chai'
import { RealCell } from '../helpers/cell/cell.ts'
import { PinNodes } from '../helpers/content/pin-nodes.ts'
import { eventually, pidOf } from '../helpers/processes.ts'

const PINS = 40

describe('the lists of pins', () => {
  let cell
  let nodes
  let cids
  before(async () => {
    cell = await RealCell.of(3, { apart: true })
    nodes = new PinNodes(cell.stage)
    const flags = { pin: true, replicationMin: 3, wait: true }
    cids = await Promise.all(Array.from({ length: PINS }, (_, at) => nodes.add('a', Buffer.from(`pin ${at}`), flags)))
  })
  after(() => cell.close())

  const json = async (name, ...words) => JSON.parse(await cell.stage.did(name, ['pin', ...words, '--json']))

  it('show the size of a pin that only another node holds, and filter by date', async () => {
    const where = { replicationMin: 1, replicationMax: 1, allocations: 'b' }
    const cid = await nodes.add('b', Buffer.alloc(1234), { pin: true, pinName: 'far', wait: true, ...where })
    const listed = async (...flags) => (await json('a', 'ls', '--name', 'far', ...flags)).pins
    await eventually('b tells the size', async () => (await listed('--created-after', '1h'))[0].bytes === 1234)
    expect(await listed('--created-before', '1h')).to.deep.equal([])
    await nodes.unpin('a', cid)
  })

  it('name a frozen holder at every pin, and the other holders as they are', async () => {
    const leader = await cell.leader()
    const frozen = cell.running.find((name) => name !== leader)
    const pid = await pidOf(cell.stage.path(frozen))
    process.kill(pid, 'SIGSTOP')
    try {
      const { statuses } = await json(leader, 'status', '--filter', 'cluster_error')
      const ours = statuses.filter(({ cid }) => cids.includes(cid))
      const bad = ours.flatMap(({ copies }) => copies.filter(({ status }) => status !== 'pinned'))
      expect(bad.map(({ name }) => name)).to.deep.equal(Array(PINS).fill(frozen))
    } finally {
      process.kill(pid, 'SIGCONT')
    }
  })
})
