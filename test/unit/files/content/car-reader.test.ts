import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { carReader } from '../../../../node/files/content/index.ts'
import { codeThrown } from '../../../helpers/content/content-node.ts'

const bytes = randomBytes(200_000)

async function* chunksOf(size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield* [bytes.subarray(at, at + size), new Uint8Array(0)]
}

describe('the reader of an archive', () => {
  it('gives each block a buffer of its own, however the archive is split', async () => {
    for (const size of [77, 65_536, bytes.length]) {
      const reader = carReader(chunksOf(size))
      expect(bytes.subarray(0, 8).equals(await reader.upTo(8))).to.equal(true)
      reader.seek(70_000)
      const block = await reader.exactly(129_997, true)
      expect(bytes.subarray(70_000, -3).equals(block)).to.equal(true)
      expect([block.buffer.byteLength, reader.pos, (await reader.upTo(8)).length]).to.deep.equal([129_997, 199_997, 3])
      expect(await codeThrown(() => reader.exactly(4))).to.match(/end of data/)
      expect(await codeThrown(() => reader.exactly(-1))).to.match(/shorter/)
      expect(await codeThrown(() => reader.exactly(2 ** 21 + 1))).to.equal('E_BLOCK_TOO_LARGE')
    }
  })
})
