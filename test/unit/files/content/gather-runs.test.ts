import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { gatherRuns } from '../../../../node/files/content/blocks/gather-runs.ts'
import { computeRawCid } from '../../../../node/files/content/leaves.ts'

const LARGE = 131_072

describe('the runs of a stream of blocks', () => {
  let writes, failure, put
  beforeEach(() => {
    ;[writes, failure] = [[], undefined]
    const putRun = async (blocks) => {
      writes.push(blocks.map(({ bytes }) => bytes[0]))
      if (failure) throw failure
    }
    const inRuns = gatherRuns({ putRun, put: (cid, bytes) => putRun([{ cid, bytes }]) }, 12 * LARGE)
    put = (block) => inRuns(block.cid, block.bytes)
  })
  const blockOf = async (number, size = LARGE) => {
    const bytes = new Uint8Array(size).fill(number)
    return { cid: await computeRawCid(bytes), bytes }
  }
  const blocksOf = (...numbers) => Promise.all(numbers.map((number) => blockOf(number)))

  it('begin after the first blocks, and end at once with a small one', async () => {
    const stored = [...(await blocksOf(1, 2, 3, 4, 5, 6, 7)), await blockOf(8, 50), await blockOf(9)].map(put)
    expect(writes).to.eql([[1], [2], [3], [4, 5, 6], [7], [8], [9]])
    await Promise.all(stored)
  })

  it('are written if no further block comes', async () => {
    await Promise.all((await blocksOf(1, 2, 3, 4, 5)).map(put))
    expect(writes.at(-1)).to.eql([4, 5])
  })

  it('have each block once, also under two codecs', async () => {
    const blocks = await blocksOf(1, 2, 3, 4, 4, 5, 6)
    const twin = { ...blocks.at(-1), cid: CID.createV1(0x70, blocks.at(-1).cid.multihash) }
    await Promise.all([...blocks, twin].map(put))
    expect(writes.slice(3)).to.eql([[4, 5], [6], [6]])
  })

  it('fail each of their puts', async () => {
    await Promise.all((await blocksOf(1, 2, 3)).map(put))
    failure = new Error('the disk is full')
    const ends = await Promise.allSettled((await blocksOf(4, 5, 6)).map(put))
    expect(ends.map(({ reason }) => reason)).to.eql([failure, failure, failure])
  })
})
