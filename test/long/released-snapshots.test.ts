import { expect } from 'chai'
import { labels } from '../bench/cell/state-entries.ts'
import { plant, writePastTheLog } from '../bench/cell/state-nodes.ts'
import { RealCell } from '../helpers/cell/cell.ts'
import { Checkout } from '../helpers/checkout.ts'
import { eventually, LONGEST_START_MS } from '../helpers/processes.ts'
import { isSince, RELEASES } from '../helpers/releases.ts'

const UPGRADED = { bin: undefined }
/** A state of this size has no spare copy. */
const LARGE = 140_000

for (const release of RELEASES)
  describe(`snapshots between release ${release} and this one`, function () {
    this.timeout(8 * LONGEST_START_MS)
    let old: Checkout | undefined
    let cell: RealCell

    before(async function () {
      old = await Checkout.of(release)
      if (old === undefined) this.skip()
    })
    beforeEach(async () => {
      cell = await RealCell.open({ apart: true, bin: old!.bin })
      await cell.found('a')
      await cell.leader()
    })
    afterEach(() => cell.close())
    after(() => old?.remove())

    const restart = async (name: string, program = {}) => {
      await cell.end(name)
      await cell.run(name, program)
    }
    const agrees = (name: string) =>
      eventually(
        `${name} has the state of a`,
        async () => {
          const [theirs, own] = await Promise.all(['a', name].map((one) => cell.status(one).catch(() => undefined)))
          return own !== undefined && own.stateRoot === theirs?.stateRoot
        },
        2 * LONGEST_START_MS,
      )
    const compact = async () => {
      await cell.leader()
      await writePastTheLog(cell)
      for (const name of cell.running) await cell.post(name, 'cell/snapshot')
    }

    it('go in both directions, and a node that has fetched one can be taken back', async () => {
      for (const name of ['b', 'c']) await cell.join(name, 'a')
      await cell.voters(3)
      await cell.end('b')
      await compact()
      await cell.run('b', UPGRADED)
      await agrees('b')
      await restart('b')
      await agrees('b')

      for (const name of ['a', 'b']) await restart(name, UPGRADED)
      await cell.end('c')
      await compact()
      await cell.run('c')
      await agrees('c')
      expect(await cell.labels('c', 'a')).to.deep.equal(await cell.labels('a', 'a'))
    })

    if (!isSince(release, '1d45bbe'))
      it('bring a large state to the release, which refuses the store of that state and leaves it whole', async () => {
        await restart('a', UPGRADED)
        await cell.leader()
        await cell.end('a')
        await plant(cell, () => labels(LARGE))
        await cell.run('a', UPGRADED)
        await compact()
        await cell.end('a')
        const refused = await cell.stage.kairos('a', ['run'], { bin: old!.bin })
        expect(refused.stderr).to.include('was written by a newer release')
        await cell.run('a', UPGRADED)
        await cell.leader()
        await cell.join('b', 'a')
        await agrees('b')
      })
  })
