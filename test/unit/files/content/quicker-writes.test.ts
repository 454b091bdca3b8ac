import { expect } from 'chai'
import { readFile, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { freeBuffer, takeBuffer } from '../../../../node/base/host/block-buffers.ts'
import { hasDirectIo } from '../../../../node/base/system/direct-io.ts'
import { QuickerWrites } from '../../../../node/files/content/quicker-writes.ts'
import { writingSparse } from '../../../../node/files/content/write-file.ts'
import { temporaryDirectory } from '../../../helpers/node-directory.ts'

const MIB = 2 ** 20

describe('the quicker way to write a file', () => {
  let directory
  beforeEach(async () => (directory = await temporaryDirectory()))
  afterEach(() => directory.remove())

  /** @returns the way after each 8 MiB, if each MiB takes these times */
  async function waysWith(msOf, { mayBypass = true, directPath } = {}) {
    const [path, ways, expected] = [join(directory.path, 'file'), [], []]
    let nowMs = 0
    using writes = new QuickerWrites(directPath ?? path, mayBypass, () => (nowMs += msOf[writes.way]))
    async function* chunks() {
      for (let at = 1; at <= 17; at++) {
        const chunk = takeBuffer(at === 17 ? 200_001 : MIB).fill(at)
        expected.push(Buffer.from(chunk))
        yield chunk
        freeBuffer(chunk)
        if (at % 8 === 0) ways.push(writes.way)
      }
    }
    await Array.fromAsync(writingSparse(path, chunks(), 0o600, writes.write))
    expect((await readFile(path)).equals(Buffer.concat(expected))).to.equal(true)
    return ways
  }

  it('is the cache while that is fast', async () => {
    expect(await waysWith({ cached: 1, direct: 0.1 })).to.eql(['cached', 'cached'])
  })

  it('is the disk if the cache is slower', async () => {
    const mayBypass = hasDirectIo((await statfs(directory.path)).type)
    const way = mayBypass ? 'direct' : 'cached'
    expect(await waysWith({ cached: 5, direct: 1 }, { mayBypass })).to.eql([way, way])
  })

  it('is the cache again if the disk is slower still', async () => {
    expect(await waysWith({ cached: 5, direct: 9 })).to.eql(['direct', 'cached'])
  })

  it('is the cache after a direct write has failed', async () => {
    const directPath = join(directory.path, 'missing')
    expect(await waysWith({ cached: 5, direct: 1 }, { directPath })).to.eql(['direct', 'cached'])
  })
})
