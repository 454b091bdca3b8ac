import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import type { GetBlock } from '../../../../../node/files/content/dag.ts'
import { codeOf } from '../../../../../protocols/shared/errors.ts'
import { collect } from '../../../../helpers/collect.ts'
import { MemoryBlocks, Mesh, NEVER, openIndex, rawBlock, type Block } from '../../../../helpers/content/pin-fixtures.ts'
import { checkHeld, checkSwept } from '../../../../helpers/content/pin-invariants.ts'
import { Fuse, MemorySublevel, type Rows } from '../../../../helpers/storage/memory-sublevel.ts'

const BLOCKS = ['a', 'b', 'c', 'd'].map(rawBlock)
const [a, b, c, d] = BLOCKS as [Block, Block, Block, Block]

/** An index whose holder has the offered blocks. `onStored` runs when a run is durable, and before it is counted. */
async function open(offered: Block[], left?: Parameters<typeof openIndex>[0]) {
  const index = await openIndex(left)
  const [mesh, runs] = [new Mesh().add(...offered), [] as number[]]
  const hooks = { onStored: async (_signal: AbortSignal): Promise<unknown> => undefined }
  const get: GetBlock = mesh.over(index.store)
  get.fetchRoots = async (cids, signal) => {
    runs.push(cids.length)
    const found = offered.filter(({ cid }) => cids.includes(cid))
    await index.store.putRun(found)
    await hooks.onStored(signal)
    return new Map(found.map(({ cid, bytes }) => [cid, bytes.length]))
  }
  const pin = ({ cid }: Block, source = 'owner'): Promise<string> =>
    index.pins.pin(cid, { mode: 'recursive', get, source, signal: NEVER }).then(({ state }) => state, codeOf)
  const pinAll = (blocks = BLOCKS) => Promise.all(blocks.map((one) => pin(one)))
  return { ...index, mesh, runs, hooks, pin, pinAll }
}

describe('new pins of one block that begin together', () => {
  it('share one request and one write, which leaves the rows of single pins', async () => {
    const [together, single] = [await open(BLOCKS), await open(BLOCKS)]
    await together.pinAll()
    for (const one of BLOCKS) await single.pin(one)
    expect([together.runs, together.sublevel.batches, together.mesh.fetched]).to.deep.equal([[4], 1, []])
    expect(single.runs).to.deep.equal([])
    expect(together.rows).to.deep.equal(single.rows)
  })

  it('do not ask the peers of another pin for their blocks', async () => {
    const { pin, runs } = await open(BLOCKS)
    await Promise.all([pin(a), pin(b, 'other'), pin(c), pin(d, 'other')])
    expect(runs).to.deep.equal([2, 2])
  })

  it('fetch no block that is here, and fail alone if theirs is damaged or missing', async () => {
    const { pins, store, pinAll, runs } = await open([c])
    await store.putRun([a, { cid: b.cid, bytes: Buffer.from('damaged') }])
    expect(await pinAll()).to.deep.equal(['pinned', 'E_BLOCK_CORRUPT', 'pinned', 'E_CONTENT_NOT_FOUND'])
    expect(runs).to.deep.equal([2])
    expect(await pins.get(d.cid)).to.include({ state: 'failed' })
    await checkHeld(pins, store, CID.parse)
  })

  it('keep their blocks from a sweep that comes before they are counted', async () => {
    const { pins, store, hooks, pinAll } = await open(BLOCKS)
    hooks.onStored = () => collect(pins.gc(NEVER))
    await pinAll()
    expect(store.blocks.size).to.equal(4)
    await checkHeld(pins, store, CID.parse)
  })

  it('do not keep an unpin of one of them waiting for a silent holder', async () => {
    const { pins, store, hooks, pinAll } = await open([b])
    const asked = Promise.withResolvers<void>()
    hooks.onStored = (signal) => new Promise((resolve) => (signal.addEventListener('abort', resolve), asked.resolve()))
    const ends = pinAll([a, b])
    await asked.promise
    await pins.unpin(a.cid)
    expect(await ends).to.deep.equal(['E_ABORTED', 'pinned'])
    expect(await pins.get(a.cid)).to.equal(undefined)
    await checkHeld(pins, store, CID.parse)
  })

  it('lose nothing that was reported, at whichever step the process ends', async () => {
    for (let step = 0; step < 10; step++) {
      const [rows, blocks, fuse] = [new Map() as Rows, new Map<string, Block>(), new Fuse(step >> 1, step % 2 === 1)]
      const dying = { store: new MemoryBlocks(blocks, fuse), sublevel: new MemorySublevel(rows, fuse) }
      const reported = await (await open(BLOCKS, dying)).pinAll()
      const { pins, store } = await openIndex({ rows, store: new MemoryBlocks(blocks) })
      for (const [at, { cid }] of BLOCKS.entries())
        if (reported[at] === 'pinned') expect(await pins.get(cid)).to.include({ state: 'pinned' })
      await checkHeld(pins, store, CID.parse)
      for (const { cid } of BLOCKS) await pins.unpin(cid)
      await checkSwept(pins, store, [])
    }
  })
})
