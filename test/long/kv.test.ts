import { expect } from 'chai'
import { RealCell } from '../helpers/cell/cell.ts'
import { Checkout } from '../helpers/checkout.ts'
import { cutLeaderOff, itStaysLinearizable, killLeader } from '../helpers/keys/kv-faults.ts'
import { eventually } from '../helpers/processes.ts'

const ROUNDS = 3

describe('keys under kills, partitions and snapshots', function () {
  this.timeout(ROUNDS * 180_000)

  itStaysLinearizable(async (run) => {
    const { cell, writesThrough } = run
    // After a restart a log begins at its snapshot, so the killed member can catch up only by installing one.
    async function dropLogs() {
      for (const name of cell.running) {
        await cell.post(name, 'cell/snapshot')
        await cell.kill(name)
        await cell.run(name)
        await writesThrough(cell.running)
      }
    }
    for (let round = 0; round < ROUNDS; round++) {
      await cutLeaderOff(run)
      const killed = await killLeader(run, dropLogs)
      expect((await cell.status(killed)).snapshotIndex).to.be.above(0)
    }
  })
})

describe('keys beside a node of a released version', function () {
  this.timeout(0)

  it('tell that node to upgrade, and stay writable until it has', async function () {
    const checkout = await Checkout.of('5d40c5f')
    if (checkout === undefined) return this.skip()
    const cell = await RealCell.open({ apart: true })
    try {
      await cell.found('a', {}, '--arithmetic', 'reports')
      await cell.enter('old', await cell.ticket('a'))
      await cell.post('a', 'kv/put', { key: 'mode', value: 'slow' })
      await cell.run('old', { bin: checkout.bin })
      await eventually('it is told', async () =>
        (await cell.status('old')).problem?.message.includes('needs an upgrade: the cell stores keys'),
      )
      await cell.post('a', 'kv/put', { key: 'mode', value: 'fast' })
      await cell.end('old')
      await cell.run('old')
      await cell.voters(2)
      expect(await cell.stage.did('old', ['kv', 'get', 'mode'])).to.equal('fast\n')
    } finally {
      await cell.close()
      await checkout.remove()
    }
  })

  it('keep the earlier limits beside the last release, and raise them when it is upgraded', async function () {
    const checkout = await Checkout.of('754b92c')
    if (checkout === undefined) return this.skip()
    const cell = await RealCell.open({ apart: true })
    const put = (node, key, value) => cell.call(node, 'kv/put', { body: { key, value } })
    const large = 'x'.repeat(1_572_864)
    try {
      await cell.found('a', {}, '--no-summaries')
      await cell.enter('old', await cell.ticket('a'))
      await cell.run('old', { bin: checkout.bin })
      await cell.voters(2)
      await eventually('a write', async () => (await put('old', 'first', 'v')).ok)
      const answers = await Promise.all(['a', 'a', 'a', 'old'].map((node, n) => put(node, `k${n}`, 'v')))
      expect(new Set(answers.map(({ data }) => data.revision)).size).to.equal(4)
      const { stderr } = await cell.stage.kairos('a', ['kv', 'set', 'large'], { input: large })
      expect(stderr).to.include('E_KV_TOO_LARGE').and.include('old does not know')
      await cell.end('old')
      await cell.run('old')
      await eventually('the larger value', async () => (await put('a', 'large', large)).ok)
      expect((await cell.call('old', 'kv/list?key=large')).data.entries[0].value).to.have.length(large.length)
    } finally {
      await cell.close()
      await checkout.remove()
    }
  })
})
