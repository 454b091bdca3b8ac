import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { RealCell } from '../../helpers/cell/cell.ts'
import { PinNodes } from '../../helpers/content/pin-nodes.ts'
import { eventually } from '../../helpers/processes.ts'

describe('content that is pinned on a member that is away', function () {
  this.timeout(240_000)
  const bytes = randomBytes(1_500_000)
  let cell: RealCell
  let nodes: PinNodes
  let cid: string
  const isKeptByGc = async () => {
    await eventually('a collects garbage', () => nodes.gc('a').catch(() => undefined))
    return (await nodes.repo('a')).usedBytes >= bytes.length
  }

  before(async () => {
    cell = await RealCell.of(3)
    nodes = new PinNodes(cell.stage)
    await cell.end('c')
    cid = await nodes.add('a', bytes)
    await nodes.pin('a', cid, { replicationMin: 1, replicationMax: 1, allocations: ['c'] })
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => cell.close())

  it('is not garbage on the node that added it, even after a restart', async () => {
    assert.ok(await isKeptByGc())
    await cell.end('a')
    await cell.run('a')
    assert.ok(await isKeptByGc())
  })

  it('keeps that node from leaving', async () => {
    const { stderr } = await cell.stage.kairos('a', ['leave', '--yes', '--drain-timeout', '1s'])
    assert.match(stderr, /1 copy of this node did not move/)
  })

  it('becomes garbage there once the member has it', async () => {
    await cell.run('c')
    await eventually('a frees the blocks', async () => !(await isKeptByGc()))
    assert.deepEqual(await nodes.cat('c', cid), bytes)
  })
})
