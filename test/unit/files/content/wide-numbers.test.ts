import assert from 'node:assert/strict'
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { withAttributes } from '../../../../node/files/content/attributes.ts'
import { decodeNode } from '../../../../node/files/content/unixfs-node.ts'
import { mendWideNumbers } from '../../../../node/files/content/wide-numbers.ts'
import { blockOf } from '../../../helpers/content/blocks.ts'

const GIB = 2n ** 30n

describe('the numbers of UnixFS from 2^31 to 2^32', () => {
  async function decode(Data: Uint8Array, links: number) {
    const { cid } = await blockOf(new Uint8Array())
    const bytes = dagPb.encode({ Data, Links: Array.from({ length: links }, () => ({ Hash: cid, Name: '' })) })
    return decodeNode(CID.createV1(dagPb.code, cid.multihash), bytes)
  }
  const fileOf = (blockSizes: bigint[]) => Buffer.from(new UnixFS({ type: 'file', blockSizes }).marshal())

  before(mendWideNumbers)

  it('are written as the specification says', () => {
    assert.equal(fileOf([GIB, GIB]).toString('hex'), '0802188080808008208080808004208080808004')
    assert.equal(fileOf([4n * GIB - 1n]).toString('hex'), '080218ffffffff0f20ffffffff0f')
  })

  it('give a file its size on both sides of each limit', async () => {
    for (const limit of [2n * GIB, 3n * GIB, 4n * GIB, 6n * GIB])
      for (const size of [limit - 1n, limit, limit + 1n])
        assert.partialDeepStrictEqual(await decode(fileOf([size - 1n, 1n]), 2), { size: Number(size) })
  })

  it('give a file its time after 2038', async () => {
    const { attributes } = await decode(withAttributes(fileOf([]), { mtime: '2200000000' }), 0)
    assert.deepEqual(attributes, { mtime: '2200000000.000000000' })
  })

  it('do not keep a file from being read whose size an earlier release has garbled', async () => {
    for (const garbage of ['00cd550000', '0000000000', 'ffcd550000', '0112020000', '7f20012001']) {
      const data = fileOf([GIB, GIB, 5n]).fill(garbage, 3, 8, 'hex')
      assert.partialDeepStrictEqual(await decode(data, 3), { size: 2 ** 31 + 5, links: [{}, {}, { size: 5 }] })
    }
  })
})
