import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { USUAL_LAYOUT } from '../../../../node/files/content/layout.ts'
import { importLeaves } from '../../../../node/files/content/leaves.ts'
import { collectAll } from '../../../helpers/content/content-node.ts'

async function* slowly(blocks: Uint8Array[], end?: Promise<void>): AsyncGenerator<Uint8Array> {
  yield* blocks
  await end
}

const LEAF_BYTES = USUAL_LAYOUT.leafBytes

describe('the leaves of a file', () => {
  // The short ones are hashed before the long ones ahead of them.
  const blocks = [LEAF_BYTES, 1, LEAF_BYTES, LEAF_BYTES, 0, LEAF_BYTES, 7].map((size) => randomBytes(size))

  it('are put and named in the order of the file', async () => {
    const cids = await Promise.all(blocks.map(async (block) => `${CID.createV1(raw.code, await sha256.digest(block))}`))
    const put: string[] = []
    const leaves = await collectAll(importLeaves({ content: slowly(blocks) }, { put: (cid) => put.push(`${cid}`) }))
    expect(put).to.deep.equal(cids)
    expect(await Promise.all(leaves.map(async (leaf) => `${(await leaf()).cid}`))).to.deep.equal(cids)
  })

  it('are put while the rest of the file is awaited', async () => {
    const wasPut = Promise.withResolvers<void>()
    const content = slowly(blocks.slice(0, 1), wasPut.promise)
    expect(await collectAll(importLeaves({ content }, { put: () => wasPut.resolve() }))).to.have.length(1)
  })

  it('end with the first that cannot be put, and none is put after it', async () => {
    let puts = 0
    const put = (): Promise<void> => (++puts === 2 ? Promise.reject(new Error('full')) : Promise.resolve())
    const failure = await collectAll(importLeaves({ content: slowly(blocks) }, { put })).catch(String)
    expect([failure, puts]).to.deep.equal(['Error: full', 2])
  })
})
