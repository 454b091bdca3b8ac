import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { RealCell } from '../../helpers/cell/cell.ts'
import { PinNodes } from '../../helpers/content/pin-nodes.ts'
import { eventually } from '../../helpers/processes.ts'

describe('content that is pinned on a member that is away', function () {
  this.timeout(240_000)
  const bytes = randomBytes(1_500_000)
  const lightBytes = randomBytes(bytes.length)
  let cell: RealCell
  let nodes: PinNodes
  let cid: string
  let lightCid: string
  const isKeptByGc = async (node = 'a') => {
    await eventually(`${node} collects garbage`, () => nodes.gc(node).catch(() => undefined))
    return (await nodes.repo(node)).usedBytes >= bytes.length
  }

  before(async () => {
    // With three members, a departure would be refused for its lack of a quorum alone.
    cell = await RealCell.of(4)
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

  it('can name that member on a node that has not met it since its start', async () => {
    const pin = await nodes.pin('a', cid, { replicationMin: 1, replicationMax: 1, allocations: ['c'] })
    assert.equal(pin.cid, cid)
  })

  it('keeps that node from leaving', async () => {
    const { stderr } = await cell.stage.kairos('a', ['leave', '--yes', '--drain-timeout', '1s'])
    assert.match(stderr, /1 copy of this node did not move/)
  })

  it('is not garbage on a light node that asked for the pin, even after a restart', async () => {
    const ticket = await cell.stage.did('a', ['invite', '--role', 'light', '-q'])
    await cell.enter('light', ticket.trim())
    await cell.run('light')
    lightCid = await nodes.add('light', lightBytes)
    const options = { replicationMin: 1, replicationMax: 1, allocations: ['c'] }
    await eventually('the light node reaches its cell', () => nodes.pin('light', lightCid, options).catch(() => false))
    assert.ok(await isKeptByGc('light'))
    await cell.end('light')
    await cell.run('light')
    assert.ok(await isKeptByGc('light'))
  })

  it('becomes garbage there once the member has it', async () => {
    await cell.run('c')
    await cell.stage.did('light', ['peer', 'connect', (await cell.stage.json('c', ['id'])).addresses[0]])
    await eventually('a frees the blocks', async () => !(await isKeptByGc()))
    assert.deepEqual(await nodes.cat('c', cid), bytes)
    await eventually('the light node frees the blocks', async () => !(await isKeptByGc('light')))
    assert.deepEqual(await nodes.cat('c', lightCid), lightBytes)
  })
})
