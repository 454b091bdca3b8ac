import { expect } from 'chai'
import { randomBytes } from 'node:crypto'
import { Chunker } from '../../../../node/files/content/chunker.ts'
import { USUAL_LAYOUT } from '../../../../node/files/content/layout.ts'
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

  it('uses its own buffer again, and never writes into that of its caller', async () => {
    const file = randomBytes(6 * LEAF_BYTES)
    const [before, chunker, buffers] = [Buffer.from(file), new Chunker(), new Set<unknown>()]
    for await (const leaf of chunker.cut(inPieces(file, 1.5 * LEAF_BYTES))) {
      buffers.add(leaf.buffer)
      chunker.recycle(leaf)
    }
    expect([buffers.size, file.equals(before)]).to.deep.equal([2, true])
  })

  for (const isPushed of [false, true]) {
    inFull.it(
      `leaves a file whole that is larger than all buffers${isPushed ? ', and the blocks being pushed' : ''}`,
      async () => {
        const [node, file, pushed] = [await startContentNode(), randomBytes(40 * LEAF_BYTES), [] as Uint8Array[]]
        const { signal } = new AbortController()
        const entries = ReadableStream.from([{ path: 'file', content: inPieces(file, 65_000) }])
        const hooks = isPushed ? { onBlock: async (_: unknown, bytes: Uint8Array) => void pushed.push(bytes) } : {}
        try {
          const [added] = await collectAll(node.content.add(entries, { wrapWithDirectory: false }, signal, hooks))
          const leaves = isPushed ? pushed.slice(0, -1) : await collectAll(node.content.cat(added!.cid, {}, signal))
          expect(Buffer.concat(leaves).equals(file)).to.equal(true)
        } finally {
          await node.stop()
        }
      },
    )
  }
})
