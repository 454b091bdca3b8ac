import { expect } from 'chai'
import { CellClients } from '../../helpers/cell/cell-clients.ts'
import { RealCell, type CellOptions } from '../../helpers/cell/cell.ts'
import { Checkout } from '../../helpers/checkout.ts'
import { eventually, LONGEST_START_MS } from '../../helpers/processes.ts'
import { LAST_RELEASE } from '../../helpers/releases.ts'

const ANSWERS = 20

describe(`a cell of three nodes of release ${LAST_RELEASE}, with eight clients`, () => {
  let old: Checkout | undefined
  let cell: RealCell
  let clients: CellClients | undefined

  before(async function () {
    this.timeout(4 * LONGEST_START_MS)
    old = await Checkout.of(LAST_RELEASE)
    if (old === undefined) return this.skip()
    cell = await RealCell.open({ apart: true, bin: old.bin })
    await cell.stage.keeping(async () => {
      // A new chain is quiet, and would decide no epoch by itself.
      await cell.found('a', {}, '--idle-epoch', '2s')
      for (const name of ['b', 'c']) await cell.join(name, 'a')
      await cell.voters(3)
      await cell.acquainted()
    })
    clients = new CellClients(cell)
    clients.start(8)
  })
  afterEach(async function () {
    await clients?.stop()
    cell.stage.tested(this.currentTest, { 'history.json': JSON.stringify(clients?.history) })
  })
  after(() => cell?.close())

  const height = async (name: string) => (await cell.get(name, 'status')).chain.height

  /** As docs/operate/operations.md describes it: today's command line asks a node, which may still run the release. */
  const restart = async (name: string, asked: string, program: CellOptions) => {
    await cell.stage.did(asked, ['stable', '--without', name, '--wait'])
    expect(await cell.end(name)).to.equal(0)
    const [other] = cell.running
    const stoppedAt = await height(other)
    await clients!.serves(ANSWERS)
    await eventually(`the chain goes on without ${name}`, async () => (await height(other)) > stoppedAt)
    await cell.run(name, program)
    await cell.acquainted()
    await clients!.serves(ANSWERS)
  }

  it('is upgraded one by one, one of them is taken back, and answers linearizably and decides epochs all the time', async function () {
    this.timeout(8 * LONGEST_START_MS)
    await cell.stage.did('a', ['stable', '--wait'])
    await restart('b', 'b', { bin: undefined })
    await restart('a', 'b', { bin: undefined })
    await restart('a', 'a', { bin: old!.bin })
    await restart('c', 'c', { bin: undefined })
    await clients!.stop()
    expect(clients!.verdict).to.deep.equal({ ok: true })
  })
})
