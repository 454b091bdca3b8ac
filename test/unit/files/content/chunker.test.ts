import * as dagPb from '@ipld/dag-pb'
import { expect } from 'chai'
import { UnixFS } from 'ipfs-unixfs'
import { randomBytes } from 'node:crypto'
import { whileReading } from '../../../../node/base/host/block-buffers.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'
import { Chunker } from '../../../../node/files/content/chunker.ts'
import { USUAL_LAYOUT } from '../../../../node/files/content/layout.ts'
import { importLeaves } from '../../../../node/files/content/leaves.ts'
import { collectAll, startContentNode } from '../../../helpers/content/content-node.ts'
import { inFull } from '../../../helpers/in-full.ts'

async function* inPieces(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.byteLength; at += size) yield bytes.subarray(at, at + size)
}

const LEAF_BYTES = USUAL_LAYOUT.leafBytes

describe('the chunker', () => {
  const leafSizes = [[0], [1], [LEAF_BYTES], [LEAF_BYTES, 1], [LEAF_BYTES, LEAF_BYTES, LEAF_BYTES]]
  for (const sizes of leafSizes) {
    it(`cuts leaves of ${sizes.join(', ')} bytes, however the file arrives`, async () => {
      const file = randomBytes(sizes.reduce((sum, size) => sum + size))
      for (const piece of [9_999, LEAF_BYTES, LEAF_BYTES + 7]) {
        const leaves = await collectAll(new Chunker().cut(inPieces(file, piece)))
        expect(leaves.map(({ byteLength }) => byteLength)).to.deep.equal(sizes)
        expect(Buffer.concat(leaves).equals(file)).to.equal(true)
      }
    })
  }

  it('frees the leaves that it has joined, and never the buffer of its caller', async () => {
    const file = randomBytes(6 * LEAF_BYTES)
    const [before, chunker] = [Buffer.from(file), new Chunker()]
    const leaves = await collectAll(chunker.cut(inPieces(file, 1.5 * LEAF_BYTES)))
    for (const leaf of leaves) chunker.free(leaf)
    expect(leaves.map(({ length }) => length / LEAF_BYTES)).to.deep.equal([1, 0, 1, 1, 0, 1])
    expect(file.equals(before)).to.equal(true)
  })

  it('wraps leaves of any size as the libraries of UnixFS do', async () => {
    for (const size of [0, 1, 119, 127, 128, 16_375, 16_384, 262_144, LEAF_BYTES]) {
      const [data, blocks] = [randomBytes(size), [] as Uint8Array[]]
      const store = { put: (_: unknown, block: Uint8Array) => blocks.push(block) }
      await collectAll(
        importLeaves({ content: ReadableStream.from([data]) }, store, { ...USUAL_LAYOUT, hasRawLeaves: false }),
      )
      const expected = dagPb.encode({ Data: new UnixFS({ type: 'file', data }).marshal(), Links: [] })
      expect(Buffer.compare(blocks[0], expected), `${size} bytes`).to.equal(0)
    }
  })

  for (const isPushed of [false, true]) {
    inFull.it(
      `leaves a file whole that is larger than all buffers${isPushed ? ', and the blocks being pushed' : ''}`,
      async () => {
        const [node, file, pushed] = [await startContentNode(), randomBytes(40 * LEAF_BYTES), [] as Uint8Array[]]
        const { signal } = new AbortController()
        const entries = ReadableStream.from([{ path: 'file', content: inPieces(file, 65_000) }])
        const sent = Promise.withResolvers<void>()
        const onBlock = async (_: unknown, bytes: Uint8Array) => {
          pushed.push(bytes)
          void whileReading([bytes], () => sent.promise)
        }
        const hooks = isPushed ? { onBlock } : {}
        try {
          const [added] = await collectAll(
            node.content.add(entries, { wrapWithDirectory: false }, ownWork(signal), hooks),
          )
          const leaves = isPushed
            ? pushed.slice(0, -1)
            : await collectAll(node.content.cat(added!.cid, {}, ownWork(signal)))
          expect(Buffer.concat(leaves).equals(file)).to.equal(true)
        } finally {
          await node.stop()
        }
      },
    )
  }
})
