import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { rename, rm, symlink } from 'node:fs/promises'
import { RealCell } from '../../helpers/cell/cell.ts'
import { PinNodes } from '../../helpers/content/pin-nodes.ts'
import { rotAt } from '../../helpers/content/rot.ts'
import { eventually } from '../../helpers/processes.ts'

const LEAF_BYTES = 1_048_576

describe('a copy that is given up for one that has rotted', function () {
  this.timeout(240_000)
  let cell: RealCell
  let nodes: PinNodes
  before(async () => {
    cell = await RealCell.of(3)
    nodes = new PinNodes(cell.stage)
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => cell.close())

  async function pinned(source: string, allocations: string[]) {
    const bytes = randomBytes(LEAF_BYTES + 200_000)
    const cid = await nodes.add(source, bytes)
    const options = { replicationMin: 1, replicationMax: allocations.length, allocations }
    await eventually(`${source} reaches its cell`, () => nodes.pin(source, cid, options).catch(() => false))
    await nodes.held('a', cid, allocations.length)
    return { cid, first: bytes.subarray(0, LEAF_BYTES), last: bytes.subarray(LEAF_BYTES) }
  }
  const isFreed = (node: string) =>
    eventually(`${node} frees the blocks`, async () => {
      await nodes.gc(node)
      return (await nodes.repo(node)).usedBytes < LEAF_BYTES
    })

  it('stays as a surplus copy until the holder has repaired all of its blocks from it', async () => {
    const { cid, first, last } = await pinned('b', ['a', 'b'])
    const healed = [rotAt(cell.stage.path('b'), first), rotAt(cell.stage.path('b'), last)]
    await nodes.pin('b', cid, { replicationMin: 1, replicationMax: 1, allocations: ['b'] })
    await isFreed('a')
    for (const isWhole of healed) assert.ok(isWhole())
  })

  it('stays on the light node that asked for the pin', async () => {
    await cell.enter('light', (await cell.stage.did('a', ['invite', '--role', 'light', '--allow', 'all', '-q'])).trim())
    await cell.run('light')
    const { first } = await pinned('light', ['a'])
    const isWhole = rotAt(cell.stage.path('a'), first)
    await nodes.gc('light')
    assert.match((await cell.stage.kairos('light', ['doctor', '--all'])).stdout, /damaged\s+or\s+missing\s+on\s+a/)
    await isFreed('light')
    assert.ok(isWhole())
    await cell.end('light')
  })

  it('keeps a drained member allocated and says why, and lets it leave after the repair', async () => {
    const { cid, first } = await pinned('c', ['b', 'c'])
    await nodes.pin('c', cid, { replicationMin: 1, replicationMax: 2 })
    await cell.stage.did('a', ['members', 'drain', 'a'])
    // The holder can neither read nor replace its blocks.
    const packs = cell.stage.path('b', 'blocks', 'packs')
    await rename(packs, `${packs}.away`)
    await symlink(packs, packs)
    await cell.stage.did('a', ['members', 'drain', 'c'])
    await eventually('doctor says why', async () =>
      /pin handover/.test((await cell.stage.kairos('c', ['doctor', '--all'])).stdout),
    )
    const { stderr } = await cell.stage.kairos('c', ['leave', '--yes', '--drain-timeout', '1s'])
    assert.match(stderr, /did not move elsewhere: .*\bb\b/)
    assert.ok((await nodes.get('a', cid)).allocations.includes(cell.peerId('c')))
    await rm(packs)
    await rename(`${packs}.away`, packs)
    const isWhole = rotAt(cell.stage.path('b'), first)
    await cell.stage.did('c', ['leave', '--yes'])
    assert.ok(isWhole())
  })
})
