import { encode } from '@ipld/dag-cbor'
import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { CID } from 'multiformats/cid'
import { cidOf, partsCodec } from '../../../../consensus/chain/index.ts'
import { Gaps } from '../../../../node/mesh/chain/gaps.ts'
import { EpochContent } from '../../../../node/files/pins/epochs/epoch-content.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { addFiles, startContentNode } from '../../../helpers/content/content-node.ts'
import { NEVER } from '../../../helpers/content/pin-fixtures.ts'
import { eventually } from '../../../helpers/processes.ts'

const QUOTA = 1_000_000
/** A segment of these epochs takes about 75 kB. */
const BUDGET = 250_000
const link = (bytes) => CID.decode(cidOf(bytes))

function epochAt(height) {
  const [none, reports] = [encode([]), encode(`reports of epoch ${height}`.padEnd(140))]
  const header = encode({ height, reports: link(reports), others: link(none) })
  return partsCodec.encode({ header, reports, precommits: none, attestations: none, governance: none, evidence: none })
}

/** A real block store under a chain whose epochs come as fast as the test asks for them. */
describe('the epochs that a full node pins by itself', () => {
  let node, service, pinned, chain, wake

  async function start(keep) {
    node = await startContentNode({ limits: { quotaBytes: QUOTA } })
    const { content } = node
    pinned = new Map()
    chain = {
      state: { height: 0, mesh: cidOf(encode('genesis')) },
      oldest: 1,
      gaps: new Gaps(),
      keep,
      onFinal: (listener) => ((wake = listener), () => undefined),
      block: async (height) => epochAt(height),
    }
    const pins = {
      async add(cid, { name }) {
        await content.local.pin(CID.parse(cid), { mode: 'recursive', get: content.fetching(), signal: NEVER })
        pinned.set(cid, name)
      },
      async remove(cid) {
        pinned.delete(cid)
        await content.local.unpin(CID.parse(cid))
      },
    }
    const agreed = { epochs: () => [...pinned.keys()].map((cid) => ({ cid })), nameOf: (cid) => pinned.get(cid) }
    const log = { warn() {}, debug() {} }
    const cell = { isLeader: true }
    service = new EpochContent({ chain, content, pins, agreed, cell, budgetBytes: BUDGET, log, spreadMs: 0 })
    await service.start()
  }

  async function segments(count, afterEach = () => {}) {
    for (let left = count; left > 0; left--) {
      const to = (chain.state.height += 256)
      wake()
      await eventually('the segment is pinned', () => [...pinned.values()].includes(`epochs ${to - 255}-${to}`))
      await afterEach()
    }
  }
  const used = async () => (await node.content.usage()).usedBytes
  const add = (bytes) => addFiles(node, [{ path: 'file', bytes: randomBytes(bytes) }])

  afterEach(async () => {
    await service.stop()
    await node.stop()
  })

  it('stay within their budget however long it runs, and leave unpinned content alone', async () => {
    await start(100_000)
    const [{ cid, size }] = await add(1000)
    await segments(8, async () => expect((await used()) - size).to.be.at.most(BUDGET))
    expect([...pinned.values()])
      .to.include('epochs 1537-1792')
      .and.not.include('epochs 1-256')
    expect(await node.content.has(CID.parse(cid))).to.equal(true)
    const { uses } = await node.content.repo.stat()
    expect(uses).to.include({ pinBytes: 0, epochBudgetBytes: BUDGET })
    expect(uses.epochBytes).to.be.above(BUDGET / 2)
  })

  it('are unpinned and deleted once they are older than the epochs that are kept', async () => {
    await start(100)
    await segments(3)
    await eventually('only the newest is pinned', () => pinned.size === 1)
    await eventually('the oldest has left the store', async () => (await used()) < 0.7 * BUDGET)
  })

  it('give way to content that needs the whole quota', async () => {
    await start(100_000)
    await segments(2)
    await add(QUOTA - 1000)
    expect(pinned.size).to.equal(0)
  })

  it('are all kept with keep_epochs 0, also when the store is full', async () => {
    await start(0)
    await segments(4)
    expect(await used()).to.be.above(BUDGET)
    expect(await add(QUOTA - 1000).catch(codeOf)).to.equal('E_QUOTA')
    expect(pinned.size).to.equal(4)
  })

  it('leave no garbage of an earlier release in the way of an add', async () => {
    await start(100_000)
    await add(QUOTA - 1000)
    const [{ cid }] = await add(400_000)
    expect(await node.content.has(CID.parse(cid))).to.equal(true)
  })
})
