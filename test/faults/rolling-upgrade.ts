import { expect } from 'chai'
import { CellClients } from '../helpers/cell/cell-clients.ts'
import { RealCell, type CellOptions } from '../helpers/cell/cell.ts'
import { Checkout } from '../helpers/checkout.ts'
import { eventually, LONGEST_START_MS } from '../helpers/processes.ts'
import { isSince } from '../helpers/releases.ts'

const ANSWERS = 20

/** Defines the tests that upgrade a cell of this release, one node at a time. */
export function testRollingUpgrade(release: string): void {
  describe(`a cell of three nodes of release ${release}, with eight clients`, () => {
    let old: Checkout | undefined
    let cell: RealCell
    let clients: CellClients | undefined

    before(async function () {
      this.timeout(4 * LONGEST_START_MS)
      old = await Checkout.of(release)
      if (old === undefined) return this.skip()
      cell = await RealCell.open({ apart: true, bin: old.bin })
      await cell.stage.keeping(async () => {
        // From this release on a new chain is quiet, and would decide no epoch by itself.
        await cell.found('a', {}, ...(isSince(release, '1d45bbe') ? ['--idle-epoch', '2s'] : []))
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
    after(async () => {
      await cell?.close()
      await old?.remove()
    })

    const height = async (name: string) => (await cell.get(name, 'status')).chain.height

    /** As docs/operate/operations.md describes it: today's command line asks a node, which may still run the release. */
    const restart = async (name: string, asked: string, program: CellOptions) => {
      await cell.stage.did(asked, ['stable', '--without', name, '--wait'])
      const code = await cell.end(name)
      // A released node exits with an error if a write comes while it stops. It has lost nothing that it acknowledged.
      if (program.bin !== undefined) expect(code).to.equal(0)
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
      // The chain's only validator is `a`, and the first two releases cannot hand its vote over.
      if (!isSince(release, '754b92c'))
        expect((await cell.stage.kairos('a', ['stable', '--without', 'a'])).stdout).to.include('the chain would pause')
      await restart('b', 'b', { bin: undefined })
      await restart('a', 'b', { bin: undefined })
      await restart('c', 'c', { bin: undefined })
      await restart('a', 'a', { bin: old!.bin })
      await clients!.stop()
      expect(clients!.verdict).to.deep.equal({ ok: true })
    })

    if (release === '0ff44b8')
      it('is quiet only while the member that was taken back is away', async function () {
        this.timeout(2 * LONGEST_START_MS)
        const countQuiet = async () =>
          (await Promise.all(['b', 'c'].map((name) => cell.status(name)))).filter(({ isQuiet }) => isQuiet).length
        await cell.end('a')
        await eventually('the others go quiet', async () => (await countQuiet()) === 2)
        await cell.run('a')
        await eventually(
          'a writes',
          async () => (await cell.stage.kairos('a', ['kv', 'set', 'key', 'back'])).code === 0,
        )
        // A stall of the old member rightly lets the others go quiet, so this waits for a long run of looks.
        let awakeLooks = 0
        await eventually(
          'the others stay awake',
          async () => (awakeLooks = (await countQuiet()) ? 0 : awakeLooks + 1) > 25,
        )
        for (const name of cell.names) expect((await cell.status(name)).counters.refusedMessages).to.equal(0)
      })
  })
}
