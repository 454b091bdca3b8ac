import { expect } from 'chai'
import { CHECKPOINT_INTERVAL } from '../../consensus/cell-state/index.ts'
import { RealCell } from '../helpers/cell/cell.ts'
import { Checkout } from '../helpers/checkout.ts'
import { eventually, LONGEST_START_MS } from '../helpers/processes.ts'

/** The last release that edits its tree with every write. */
const RELEASE = '69ccb81'
const UPGRADED = { bin: undefined }
const NAMES = ['a', 'b', 'c']
const CLIENTS = 32

describe(`a cell in which release ${RELEASE} edits its tree directly, and the other members fold`, function () {
  this.timeout(10 * LONGEST_START_MS)
  let cell: RealCell
  let turn = 0

  before(async function () {
    const old = await Checkout.of(RELEASE)
    if (old === undefined) this.skip()
    cell = await RealCell.open({ apart: true, bin: old.bin })
    await cell.found('a')
    for (const name of ['b', 'c']) await cell.join(name, 'a')
    await cell.voters(3)
    for (const name of ['b', 'c']) await cell.end(name).then(() => cell.run(name, UPGRADED))
  })
  after(() => cell?.close())

  /** Labels add an entry each, while the puts and deletions share theirs. A refused write may be lost. */
  async function writePastMark(name: string): Promise<void> {
    const { appliedIndex } = await cell.status(name)
    const mark = (Math.floor(appliedIndex / CHECKPOINT_INTERVAL) + 1) * CHECKPOINT_INTERVAL
    let [labels, isDone] = [mark - appliedIndex, false]
    const label = async (_: unknown, client: number) => {
      while (labels > 0) if ((await cell.setLabel(name, 'a', `key-${client}`, `${turn++}`)).ok) labels--
    }
    const put = async () => {
      while (!isDone) {
        const key = `k${(++turn * 7919) % 3001}`
        await cell.call(
          name,
          ...(turn % 5 === 0 ? del(key) : (['kv/put', { body: { key, value: `${turn}` } }] as const)),
        )
      }
    }
    const puts = Promise.all(Array.from({ length: CLIENTS }, put))
    await Promise.all(Array.from({ length: CLIENTS }, label)).finally(() => (isDone = true))
    await puts
  }
  const del = (key: string) => ['kv/delete', { body: { key } }] as const

  async function lead(name: string): Promise<void> {
    await eventually(`${name} leads`, async () => {
      const leader = await cell.leader()
      if (leader !== name) await cell.call(leader, 'cell/transfer', { body: { peer: name } })
      return leader === name
    })
  }

  async function expectOneRoot(): Promise<void> {
    const haveOneRoot = async () => {
      const all = await Promise.all(NAMES.map((name) => cell.status(name)))
      expect(all.map(({ problem }) => problem)).to.deep.equal([null, null, null])
      return new Set(all.map(({ stateRoot }) => stateRoot)).size === 1
    }
    await eventually('all members have one root', haveOneRoot, 2 * LONGEST_START_MS)
  }

  it('has one root, whichever release leads, and after a member was killed', async () => {
    await lead('a')
    await writePastMark('a')
    await cell.kill('c')
    await cell.run('c', UPGRADED)
    await expectOneRoot()
    await lead('b')
    await writePastMark('b')
    await cell.post('b', 'kv/put', { key: 'last', value: 'kept' })
    await cell.post('b', 'kv/delete', { key: 'k1' })
    await expectOneRoot()
  })
})
