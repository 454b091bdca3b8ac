import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { Checkout } from '../helpers/checkout.ts'
import { PinNodes } from '../helpers/content/pin-nodes.ts'
import { rot } from '../helpers/content/block-rot.ts'
import { eventually, Stage } from '../helpers/processes.ts'

describe('a holder of release 0.5.0, which cannot be asked to hash its copy', function () {
  this.timeout(600_000)
  let checkout: Checkout | undefined
  let stage: Stage
  before(async function () {
    checkout = await Checkout.of('0d9f658')
    if (checkout === undefined) return this.skip()
    stage = await Stage.open()
    stage.programs.set('old', { bin: checkout.bin })
    await stage.did('old', ['init', '--name', 'old', '--profile', 'test'])
    await stage.runApart('old')
    const ticket = await stage.did('old', ['invite', '--role', 'full', '-q'])
    await stage.did('new', ['join', ticket.trim(), '--name', 'new', '--profile', 'test'])
    await stage.run('new')
  })
  after(async () => {
    await stage?.close()
    await checkout?.remove()
  })

  it('sends its blocks instead, and repairs a damaged one before the other copy goes', async () => {
    const [nodes, bytes] = [new PinNodes(stage), randomBytes(600_000)]
    const cid = await nodes.add('old', bytes)
    const both = { replicationMin: 2, replicationMax: 2 }
    await eventually('both are members', () => nodes.pin('old', cid, both).catch(() => false))
    await nodes.held('new', cid, 2)
    const isWhole = await rot(stage.path('old'), bytes)
    await nodes.pin('old', cid, { replicationMin: 1, replicationMax: 1, allocations: ['old'] })
    await eventually('the new node frees the block', async () => {
      await nodes.gc('new')
      return (await nodes.repo('new')).usedBytes < bytes.length
    })
    assert.ok(await isWhole())
  })
})
