import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { RealCell } from '../helpers/cell/cell.ts'
import { PinNodes } from '../helpers/content/pin-nodes.ts'
import { eventually } from '../helpers/processes.ts'

describe('a pin whose outcome a light node never learns', () => {
  let cell
  after(() => cell.close())

  it('keeps the only copy from being collected there', async () => {
    cell = await RealCell.of(3, { apart: true })
    const nodes = new PinNodes(cell.stage)
    await cell.enter('light', (await cell.stage.did('a', ['invite', '--role', 'light', '-q'])).trim())
    await cell.stage.run('light')
    const bytes = randomBytes(100_000)
    const cid = await nodes.add('light', bytes)
    const leader = await cell.leader()
    await eventually('the light node reaches its cell', () =>
      cell.stage.did('light', ['pin', 'ls']).then(Boolean, () => false),
    )
    // A node's first command begins with a read, which would fail before anything is proposed.
    await cell.stage.did(leader, ['kv', 'set', 'first', 'command'])
    const [voter, holder] = cell.running.filter((name) => name !== leader)

    // The request must reach the leader before it has missed its quorum, so both go at once.
    await Promise.all([voter, holder].map((name) => cell.end(name)))
    const where = ['--replication-min', '1', '--replication-max', '1', '--allocations', holder]
    const { stderr } = await cell.stage.kairos('light', ['pin', 'add', cid, ...where])
    expect(stderr).to.include('E_OUTCOME_UNKNOWN')
    await cell.run(voter)
    await eventually('the cell has the pin', () => nodes.get(leader, cid).catch(() => false))

    await eventually('the light node collects garbage', () => nodes.gc('light').catch(() => undefined))
    expect((await nodes.repo('light')).usedBytes).to.be.at.least(bytes.length)
  })
})
